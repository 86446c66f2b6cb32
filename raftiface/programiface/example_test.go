package programiface_test

import (
	"fmt"

	"github.com/raftcheck/raftcheck/raftiface/programiface"
)

// Args builds each server's command line from its Node.
func ExampleNode_List() {
	program := programiface.Program{
		Name: "my store",
		Main: "./cmd/server",
		Args: func(n programiface.Node) []string {
			return []string{"-listen", n.Host + ":7000", "-peers", n.List("%s:7000")}
		},
	}

	hosts := []string{"127.0.1.1", "127.0.1.2", "127.0.1.3"}
	fmt.Println(program.Args(programiface.Node{Number: 1, Host: hosts[1], Hosts: hosts}))
	// Output: [-listen 127.0.1.2:7000 -peers 127.0.1.1:7000,127.0.1.2:7000,127.0.1.3:7000]
}
