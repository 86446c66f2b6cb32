package clients

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strconv"
)

// The history has a name for each large value, such as "4-6-65536B". Only the process of the clients has its bytes.

const (
	// MaxValueSize is the size of the largest value that a client may write.
	MaxValueSize = 1_000_000
	// longestName is the most bytes of a value in the history.
	longestName = 64
)

// largeName matches the name at the beginning of a large value.
var largeName = regexp.MustCompile(`^\d+-\d+-(\d{1,7})B`)

// ValueSize returns the number of bytes for which a value of the history stands.
func ValueSize(value string) int {
	if found := largeName.FindStringSubmatch(value); found != nil && found[0] == value {
		size, _ := strconv.Atoi(found[1])
		return max(size, len(value))
	}
	return len(value)
}

// ValidateValue returns an error if a client cannot write a value of the history, and read it back.
func ValidateValue(value string) error {
	if ValueSize(value) > MaxValueSize || AbridgeValue(ExpandValue(value)) != value {
		return fmt.Errorf(`want a value of at most %d bytes, or a name such as "1-1-5000B" for one of up to %d bytes; `+
			"got %.70q", longestName, MaxValueSize, value)
	}
	return nil
}

// ExpandValue returns the bytes of a value of the history. Random letters follow a name, so compression gains little.
func ExpandValue(value string) string {
	bytes := make([]byte, ValueSize(value))
	rest := bytes[copy(bytes, value):]
	rand.NewChaCha8(sha256.Sum256([]byte(value))).Read(rest)
	for i, b := range rest {
		rest[i] = 'a' + b%26
	}
	return string(bytes)
}

// AbridgeValue returns the value for the history. For damaged bytes, it is a description that no client has written.
func AbridgeValue(bytes string) string {
	name := largeName.FindString(bytes)
	if name == "" && len(bytes) > longestName {
		return fmt.Sprintf("%s… (%d bytes)", bytes[:longestName/4], len(bytes))
	} else if name == "" {
		return bytes
	}
	whole, equal := ExpandValue(name), 0
	for equal < min(len(bytes), len(whole)) && bytes[equal] == whole[equal] {
		equal++
	}
	switch {
	case bytes == whole:
		return name
	case equal == len(bytes):
		return fmt.Sprintf("%s, cut after %d bytes", name, equal)
	}
	return fmt.Sprintf("%s, wrong after %d of %d bytes", name, equal, len(bytes))
}
