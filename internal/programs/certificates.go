package programs

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"
)

var (
	// untimelyCertificate matches how the TLS libraries of Go, C, Java, Erlang and Rust reject a certificate's dates.
	untimelyCertificate = regexp.MustCompile(
		`(?i)cert(ificate)?[ _:(]*(has |is )?(expired|not ?yet ?valid|not ?valid ?yet)|validity check failed`)
	// mentionOfTLS also matches the errors that do not say why a certificate was rejected.
	mentionOfTLS = regexp.MustCompile(`(?i)certificate|handshake|x509`)
	// certificatePath matches the absolute path of a PEM file in a script or a configuration file.
	certificatePath = regexp.MustCompile(`/[\w./@+-]+\.(pem|crt|cert?)\b`)
)

// explainCertificate returns advice if the cluster has never worked, and a certificate is not valid on the simulated
// date. Otherwise it returns "".
func (c *Programs) explainCertificate() string {
	if c.hasFormed.Load() {
		return ""
	}
	if line := c.findAtStart(untimelyCertificate); line != "" {
		return c.adviseDate(fmt.Sprintf("a certificate was rejected: %q", line))
	}

	for _, s := range c.servers {
		files := s.configuration()
		for _, name := range slices.Sorted(maps.Keys(files)) {
			if from := validFrom(files[name]); from.After(c.config.Date) {
				return c.adviseDate(fmt.Sprintf("%s is not valid before %s", name, from.Format(time.DateTime)))
			}
		}
	}
	return ""
}

func (c *Programs) adviseDate(problem string) string {
	return fmt.Sprintf("the simulated clocks start on %s, and %s. Choose a day on which it is valid with -date "+
		"(-raft.date for go test)", c.config.Date.Format(time.DateOnly), problem)
}

// configuration returns the content of the server's first files, and of the certificates on the host that these files
// or its arguments name.
func (s *server) configuration() map[string]string {
	files := map[string]string{}
	maps.Copy(files, s.files)

	texts := slices.AppendSeq(slices.Clone(s.args), maps.Values(s.files))
	for _, path := range certificatePath.FindAllString(strings.Join(texts, " "), -1) {
		if content, err := os.ReadFile(path); err == nil {
			files[path] = string(content)
		}
	}
	return files
}

// validFrom returns the NotBefore time of the first certificate in PEM data, or the zero time if there is none.
func validFrom(text string) time.Time {
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		if certificate, err := x509.ParseCertificate(block.Bytes); err == nil {
			return certificate.NotBefore
		}
	}
	return time.Time{}
}
