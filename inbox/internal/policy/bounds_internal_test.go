package policy

import (
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestStalls_Bounds(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name      string
		every     time.Duration
		messages  int
		successes int64 // rounds in which other messages are handled
		wantRound int64
		want      Note
	}{
		{name: "FastRepeatsTakeTwoMinutes", every: time.Second, messages: 1, wantRound: 121, want: AttemptFailed},
		{name: "SlowRepeatsTakeTwenty", every: time.Minute, messages: 1, wantRound: 20, want: AttemptFailed},
		{name: "NineMessages", every: time.Minute, messages: 9, wantRound: 20, want: AttemptFailed},
		{name: "TenMessages", every: time.Minute, messages: 10, wantRound: 20, want: CommonFault},
		{name: "TenAfterEarlySuccesses", every: time.Minute, messages: 10, successes: 3, wantRound: 20, want: CommonFault},
		{name: "TenAmongHealthyOnes", every: time.Minute, messages: 10, successes: 15, wantRound: 20, want: AttemptFailed},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			var h History
			s := Situation{Now: time.Unix(1e9, 0), StalledInARow: tt.messages}
			for round := int64(1); round <= tt.wantRound+1; round++ {
				var want Note
				if round == tt.wantRound {
					want = tt.want
				}
				s.Now, s.Handled = s.Now.Add(tt.every), min(round, tt.successes)
				var a Action
				a, h = decideFully(t, h, ofEngine(io.EOF), s)
				require.Equal(t, want, a.Note, "round %d", round)
				require.Equal(t, want == AttemptFailed, a.Failed, "round %d", round)
			}
		})
	}
}
