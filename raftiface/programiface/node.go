package programiface

import (
	"fmt"
	"strings"
)

// A Node is a member of the simulated network, on which a server runs.
type Node struct {
	// Number is the server's number, starting at 0.
	Number int
	// Host is the IPv4 address of the machine, such as "127.0.1.1". Its name is "server" and the number.
	Host string
	// Hosts has the addresses of the members and of this server, in the order of their numbers. Only with
	// [Program.Leaves] can a number be missing.
	Hosts []string
	// Restarted is false at the first start of the server. It is always false in Connect.
	Restarted bool
	// Joining means that the server was added to a running cluster with an empty disk, so it must not bootstrap a new
	// cluster. It stays true after a restart. It is always false in Connect.
	Joining bool
	// Old means that the server runs the version [Program.UpgradeFrom]. It is always false in Connect.
	Old bool
	// Settings has the value that the seed has chosen for each of [Program.Settings]. All nodes of a run have the same.
	Settings map[string]string
}

// List formats each host and joins the results with commas. The format has the verb %s for the host, or
// %[1]s several times. List panics if it has other verbs, or none.
func (n Node) List(format string) string {
	if strings.Contains(fmt.Sprintf(format, n.Host), "%!") {
		panic(fmt.Errorf("invalid format for List: want %%s once, or %%[1]s several times; got %q", format))
	}

	var all []string
	for _, host := range n.Hosts {
		all = append(all, fmt.Sprintf(format, host))
	}
	return strings.Join(all, ",")
}
