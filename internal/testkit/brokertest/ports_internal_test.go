package brokertest

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// Two nodes that started together chose the same ports, because neither was listening yet.
func TestReservePorts_BeforeAnyBrokerListens(t *testing.T) {
	t.Parallel()

	firsts := make([]int, 100)
	for i := range firsts {
		firsts[i] = reservePorts(t)
	}

	slices.Sort(firsts)
	for i := 1; i < len(firsts); i++ {
		require.GreaterOrEqual(t, firsts[i]-firsts[i-1], 3*portsPerNode)
	}
}
