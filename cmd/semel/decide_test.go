package main_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Each command chose its rows before it locked them, and overruled a decision of that moment.
// For example, it discarded an event that another operator had just taken out of quarantine.
func TestDecide_Overtaken(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name                     string
		stage                    func(*testing.T, *shop)
		command, meanwhile, want string
	}{
		{
			name: "EventLeavesQuarantine", stage: stageEvents, command: "outbox discard -quarantined -yes",
			meanwhile: `UPDATE outbox SET quarantined_at = NULL, next_attempt_at = now() WHERE quarantined_at IS NOT NULL`,
			want:      "is waiting: it was changed concurrently",
		},
		{
			name: "CallIsSentAgain", stage: stageUnknownCall, command: "calls resolve -consumer shipping a1 -not-done -yes",
			meanwhile: `UPDATE calls SET attempts = attempts + 1`,
			want:      "it has been resent in the meantime",
		},
		{
			name: "LetterIsReplayed", stage: stageLetters, command: "dlq discard 1 -yes",
			meanwhile: `UPDATE dead_letters SET state = 'replaying', decided_by = 'ben' WHERE id = 1`,
			want:      "a replay is in progress, decided by ben",
		},
		{
			name: "LetterFailsAgain", stage: stageLetters, command: "dlq replay 1 -yes",
			meanwhile: `UPDATE dead_letters SET attempts = attempts + 1`,
			want:      "a replay failed in the meantime",
		},
		{
			name: "JobIsStopped", stage: stageJob, command: "dlq resume 1 -yes",
			meanwhile: `UPDATE dead_letter_jobs SET state = 'stopped', cause = 'operator', ended_at = now()`,
			want:      "job 1 was stopped in the meantime",
		},
		{
			name: "ConsumerGoesBack", command: "recover -consumer shipping -accept",
			stage: func(t *testing.T, s *shop) {
				t.Helper()
				s.db = withLosses(t)
			},
			meanwhile: `UPDATE losses SET decision = 'go_back', decided_by = 'ben', decided_at = now() WHERE topic IS NOT NULL`,
			want:      "2 of 2 losses were not changed",
		},
		{
			name: "DeletedRecordsAreAccepted", command: "recover -consumer shipping -accept",
			stage: func(t *testing.T, s *shop) {
				t.Helper()
				s.db = withLosses(t)
				_, err := s.db.Pool.Exec(t.Context(), `UPDATE losses SET from_offset = to_offset, deleted = 15 WHERE topic = 'orders'`)
				require.NoError(t, err)
			},
			meanwhile: `UPDATE losses SET decision = 'accept', decided_by = 'ben', decided_at = now() WHERE deleted > 0`,
			want:      "1 of 1 losses were not changed",
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			s := newShop(t)
			tt.stage(t, s)

			var r result
			s.db.Overtake(t, tt.meanwhile, func() { r = s.semel(t, strings.Fields(tt.command+" -by cat")...) })

			require.Equal(t, 1, r.code, r.stdout)
			require.Contains(t, r.stdout+r.stderr, tt.want)
			require.Equal(t, "0", valueOf(t, s.db, `SELECT count(*) FROM decisions WHERE decided_by = 'cat'`))
		})
	}
}
