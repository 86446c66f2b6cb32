package program

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"text/template"

	"go.yaml.in/yaml/v3"

	"github.com/raftcheck/raftcheck/raftiface/programiface"
)

// A server is what a template can say about a server.
type server struct {
	programiface.Node
	ID int // is Number + 1
}

// Servers returns the members and this server.
func (s server) Servers() (all []server) {
	for _, host := range s.Hosts {
		id, _ := strconv.Atoi(host[strings.LastIndexByte(host, '.')+1:])
		all = append(all, server{programiface.Node{Number: id - 1, Host: host, Hosts: s.Hosts}, id})
	}
	return all
}

func serverOf(n programiface.Node) server { return server{n, n.Number + 1} }

// templateData has the names that a template can use.
type templateData struct {
	server
	Dir string // the directory of the YAML file
	arguments
	Other server // the server that joins or leaves
}

// arguments are those of an operation.
type arguments struct {
	Key      string `json:"key,omitempty"`
	Value    string `json:"value,omitempty"`
	Expected string `json:"expected,omitempty"`
	Position int64  `json:"position,omitempty"`
}

// A templateField is a field of the YAML file in the syntax of package text/template. Its zero value means that the
// field is missing.
type templateField struct{ *template.Template }

var templateFuncs = template.FuncMap{
	"base64": func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) },
}

// templateError matches the beginning of an error of package text/template, with its line.
var templateError = regexp.MustCompile(`^template: :(\d+)(:\d+)?: (executing "" )?| in type \S+$`)

// UnmarshalYAML also executes the template, so that a wrong name is found with its line.
func (t *templateField) UnmarshalYAML(node *yaml.Node) (err error) {
	if node.Kind != yaml.ScalarNode {
		return fmt.Errorf("line %d: want a text. Put it in quotes if it begins with {{ or [", node.Line)
	}
	t.Template, err = template.New("").Funcs(templateFuncs).Parse(node.Value)
	if err == nil {
		hosts := []string{"127.0.1.1", "127.0.1.2", "127.0.1.3"}
		try := func(n programiface.Node) error {
			return t.Execute(io.Discard, templateData{server: serverOf(n), Other: serverOf(n)})
		}
		err = cmp.Or(try(programiface.Node{Host: hosts[0], Hosts: hosts}),
			try(programiface.Node{Number: 1, Host: hosts[1], Hosts: hosts, Restarted: true, Joining: true}))
	}
	if err == nil {
		return nil
	}
	line := node.Line
	if match := templateError.FindStringSubmatch(err.Error()); match != nil && node.Style == yaml.LiteralStyle {
		within, _ := strconv.Atoi(match[1])
		line += within
	}
	return fmt.Errorf("line %d: %s", line, templateError.ReplaceAllString(err.Error(), ""))
}

func (t templateField) isSet() bool { return t.Template != nil }

// expand executes the template. It panics after an error, which the result then reports as a mistake in the
// description.
func (t templateField) expand(v templateData) string {
	var b strings.Builder
	if t.isSet() {
		if err := t.Execute(&b, v); err != nil {
			panic(err)
		}
	}
	return b.String()
}
