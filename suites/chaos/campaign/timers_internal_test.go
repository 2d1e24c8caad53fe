package campaign

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

func TestCount_Timers(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	due := time.Now()
	ts := timers{all: []*timer{{id: "a", notBefore: due}, {id: "cancelled", cancelled: true}}}
	onTime := effect{Message: "a", At: due}
	for name, tt := range map[string]struct {
		effects []effect
		want    Tally
	}{
		"OnTime":       {[]effect{onTime}, Tally{}},
		"Early":        {[]effect{{Message: "a", At: due.Add(-time.Microsecond)}}, Tally{Early: 1}},
		"Lost":         {nil, Tally{Lost: 1}},
		"Doubled":      {[]effect{onTime, onTime}, Tally{Doubled: 1}},
		"AfterACancel": {[]effect{onTime, {Message: "cancelled", At: due}}, Tally{Doubled: 1}},
	} {
		got := count(ts.expected(), snapshot{effects: tt.effects}, spec{})

		got.Notes = nil
		require.Equal(t, tt.want, got, name)
		require.Equal(t, name == "OnTime", Result{Tally: got}.err() == nil, name)
	}
}
