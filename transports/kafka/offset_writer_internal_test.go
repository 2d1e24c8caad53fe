package kafka

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/tables/lostcommits"
	"github.com/semel-go/semel/internal/testkit/services"
)

// A shutdown ends an assignment just when it must go back to a gap. If it kept reporting,
// its position behind the gap would close the loss, and no process would read the gap again.
func TestAssignment_EndedBeforeItsRestart(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := map[string]writtenOffset{
		"EndedFirst":       {offset: 3},
		"InterruptedFirst": {offset: 3, interrupted: true},
	}
	for name, p := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			a := &assignment{ended: true, written: p}

			a.applyVerdict(lostcommits.Verdict{Step: lostcommits.Restart, Checkpoint: lostcommits.Checkpoint{Offset: 1}}, commitPoint{}, nil)
			a.end()

			_, _, reports := a.progress()
			require.False(t, reports)
		})
	}
}
