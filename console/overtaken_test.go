package console_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/dlqjobs"
)

// The console compared the page's pause with the stored one before it locked the row.
// So it lifted a pause that another operator made at that moment.
func TestOvertaken_Resume(t *testing.T) {
	t.Parallel()

	tests := []struct{ name, before string }{
		{name: "FirstPauseStands", before: `SELECT`},
		{name: "FirstPauseHasEnded", before: `UPDATE consumers SET paused_at = NULL, paused_by = NULL, resumed_at = now()`},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			require.NoError(t, b.Inbox.Ready(t.Context()))
			ann := b.visit(t, "ann").get("pause?consumer=shipping").press("Pause", "why", "deploy")
			b.Exec(t, tt.before)

			b.Overtake(t, `UPDATE consumers SET paused_at = now(), paused_by = 'ben'`, func() {
				ann.press("Resume").says(http.StatusConflict, "ben decided first")
			})

			require.EqualValues(t, 1, b.Count(t, pausedConsumers))
		})
	}
}

// The console compared a letter with its page before it locked the letter. So a discard undid
// a replay of the same moment, and other decisions passed over a failure that no page had shown.
func TestOvertaken_Letter(t *testing.T) {
	t.Parallel()

	const failsAgain = `UPDATE dead_letters SET attempts = attempts + 1`
	tests := []struct{ name, first, button, meanwhile string }{
		{name: "DiscardDuringAReplay", button: "Discard 1", meanwhile: `UPDATE dead_letters SET state = 'replaying', decided_by = 'ben'`},
		{name: "Discard", button: "Discard 1", meanwhile: failsAgain},
		{name: "Replay", button: "Replay 1", meanwhile: failsAgain},
		{name: "Reopen", first: "Discard 1", button: "Reopen 1", meanwhile: failsAgain},
		{name: "Edit", first: "Show payload", button: "Replay 1 corrected", meanwhile: failsAgain},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.KillOrders(t, 1, 1)
			ann := b.visit(t, "ann").get("message?letter=1")
			if tt.first != "" {
				ann = ann.press(tt.first)
			}
			const decisions = `SELECT count(*) FROM decisions WHERE decided_by = 'ann'`
			before := b.Count(t, decisions)

			b.Overtake(t, tt.meanwhile, func() {
				ann.press(tt.button, "payload", `{"card": "corrected"}`).says(http.StatusConflict, "Nothing changed")
			})

			require.Equal(t, before, b.Count(t, decisions))
			require.Zero(t, b.Count(t, `SELECT count(*) FROM inbox_messages`))
		})
	}
}

// An operator took over an interrupted job while another stopped it. The job ran on.
func TestOvertaken_ContinueJob(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.KillOrders(t, 1, 1)
	jobs := dlqjobs.New(b.Schema)
	_, form := b.visit(t, "ann").cause().form("Discard")
	selection, err := dlqjobs.ParseSelection(form.Get("selection"))
	require.NoError(t, err)
	_, err = jobs.Start(t.Context(), b.Pool, selection, dlqjobs.Config{Action: dlqjobs.Discard})
	require.NoError(t, err)
	b.Exec(t, `UPDATE dead_letter_jobs SET created_at = now() - interval '1 h', driven_at = now() - interval '1 h'`)
	ann := b.visit(t, "ann").get("job?id=1")

	b.Overtake(t, `UPDATE dead_letter_jobs SET state = 'stopped', cause = 'operator', ended_at = now()`, func() {
		ann.press("Continue").says(http.StatusConflict, "out of date")
	})

	require.EqualValues(t, 1, b.Count(t, openLetters))
}
