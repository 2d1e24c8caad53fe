package policy

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/tables/stored"
)

func TestTallies_Bounded(t *testing.T) {
	t.Parallel()

	var ts tallies
	for i := range 100 {
		ts = ts.add(Retry{Attempts: 1000 - i, Delay: time.Second, MaxAge: time.Hour}, time.Duration(i))
	}
	rule := retryRule{Retry: ts[len(ts)-1].retry}

	require.Len(t, ts, stored.MaxTallies)
	require.Equal(t, ts, parseTallies(ts.String()))
	require.Equal(t, 1000, ts.largest(Retry{}).Attempts)
	require.Equal(t, 1, rule.allowance(result.Failures{Attempts: 100}, ts, time.Time{}).used)
	require.Equal(t, ts[:len(ts)-1], ts.remove(rule.Retry))
}

func FuzzParseTallies(f *testing.F) {
	f.Add(tallies{{attempts: 1}, {attempts: 2}}.String())
	f.Add(tallies{{attempts: -1}}.String())
	f.Add("semel attempts by schedule: " + "1 of")
	f.Fuzz(func(t *testing.T, text string) {
		if ts := parseTallies(text); ts != nil {
			require.Positive(t, ts[0].attempts)
			require.Equal(t, ts, parseTallies(ts.String()))
		}
	})
}
