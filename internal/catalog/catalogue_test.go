package catalog_test

import (
	"flag"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/catalog"
	"github.com/raftcheck/raftcheck/internal/scenario"
)

var update = flag.Bool("update", false, "write the files that are made from code")

const cataloguePage = "../../docs/scenarios.md"

func TestCatalogueIsUpToDate(t *testing.T) {
	if *update {
		require.NoError(t, os.WriteFile(cataloguePage, []byte(catalogue()), 0o666))
	}
	page, err := os.ReadFile(cataloguePage)
	require.NoError(t, err)
	if string(page) != catalogue() {
		t.Error("docs/scenarios.md is out of date. Run: go test ./internal/catalog -run Catalogue -update")
	}
}

// catalogue returns the page that lists all scenarios, in Markdown.
func catalogue() string {
	all := append(catalog.Rafts(), catalog.Services()...)
	scenarios := 0
	for _, s := range all {
		scenarios += len(s.Scenarios)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "# The scenarios\n\n"+
		"Made from the suites' tables by `go test ./internal/catalog -run Catalogue -update`: "+
		"%d suites, %d scenarios.\n",
		len(all), scenarios)
	b.WriteString("\nIn every scenario raftcheck also checks the safety properties of Raft. " +
		"At the end all faults stop, and the cluster must commit a command on all replicas. " +
		"Then Porcupine checks that the client history is linearizable. " +
		"The sections are those of the extended Raft paper, unless the table names another source. " +
		"A scenario is skipped if the implementation does not declare a feature that the scenario needs.\n")
	for _, s := range all {
		fmt.Fprintf(&b, "\n## %s\n\n%s\n\n| scenario | replicas | claim | paper | needs |\n|---|---|---|---|---|\n",
			s.Name, s.About)
		for _, sc := range s.Scenarios {
			fmt.Fprintf(&b, "| %s | %s | %s | %s | %s |\n", sc.Name, replicas(sc), sc.Claim, sc.Paper, needs(sc))
		}
	}
	return b.String()
}

func replicas(sc scenario.Scenario) string {
	if sc.Vary != nil {
		return fmt.Sprintf("up to %d", sc.Replicas)
	}
	if sc.Groups > 0 {
		return fmt.Sprintf("%d groups of %d", sc.Groups, sc.Replicas)
	}
	return fmt.Sprint(sc.Replicas)
}

func needs(sc scenario.Scenario) string {
	var names []string
	v := reflect.ValueOf(sc.Needs)
	for i := range v.NumField() {
		if v.Field(i).Bool() {
			names = append(names, v.Type().Field(i).Name)
		}
	}
	return strings.Join(names, ", ")
}
