package campaign

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/provider"
)

func TestCountRepeats(t *testing.T) {
	t.Parallel()

	var entries []provider.Entry
	for n := range callWave {
		entries = append(entries, provider.Entry{Kind: provider.Made, Number: numberOf(n)})
	}
	refused := provider.Entry{Kind: provider.Refused, Number: numberOf(callWave - len(provider.RepeatFaults()))}

	r := countRepeats(callWave, append(entries, refused, refused), []deadLetter{{Reason: "call_unknown"}, {Reason: "permanent"}})

	require.Equal(t, " repeat_400=1 repeat_422=0 stored_500=0 forget_key=1 call_unknown=1", r.numbers())
	require.EqualError(t, r.err(), "no message met the fault repeat-422")
}
