package campaign

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/provider"
)

func TestCountCancellations(t *testing.T) {
	t.Parallel()
	receipts := []receipt{{"m0", "left out", ""}, {"m1", "too late", "a"}, {"m2", "open", "b"}, {"m3", "open and left out", ""}}

	var tally Tally
	c := countCancellations(&tally, receipts, map[string]bool{"left out": true, "too late": true})

	require.Equal(t, Cancellations{LeftOut: 1, TooLate: 1}, c)
	require.Equal(t, 1, tally.Lost)
}

func TestCountNeedless(t *testing.T) {
	t.Parallel()
	entries := []provider.Entry{{Kind: provider.Made, Number: numberOf(0)}, {Kind: provider.Made, Number: numberOf(1)}}

	var tally Tally
	countNeedless(&tally, 2, entries)

	require.Equal(t, 1, tally.Doubled)
}
