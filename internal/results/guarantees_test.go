package results

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyIncompleteGuaranteesAreNamed(t *testing.T) {
	e := Evidence{Guarantees: map[string]int{"idle": 37, "spare": 9}}
	require.Equal(t, "46 recovery checks completed after faults", e.describeGuarantees())

	e.Guarantees["retries"] = 0
	require.Equal(t, "46 recovery checks completed after faults, but none for retries", e.describeGuarantees())
}
