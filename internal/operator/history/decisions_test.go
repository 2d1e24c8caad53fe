package history_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/history"
)

// A job with a note has discarded letter 1, and found letter 2 discarded already. Only the first discard has the note.
func TestFind_NoteOfAJob(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.exec(t, `
		INSERT INTO consumers (id, name) VALUES (1, 'ledger');
		INSERT INTO dead_letter_jobs (action, filter, filter_hash, selection_hash, decided_by, owner, rate, max_failures, try, try_wait, trying, last_id)
		VALUES ('discard', '{}', '', '', 'ann', '', 1, 0, 0, '0', false, 2);
		INSERT INTO dead_letter_job_items (job_id, letter_id, refused) VALUES (1, 1, false), (1, 2, true);
		INSERT INTO decisions (action, event_id, detail) VALUES ('note', '6a6f6200-0000-0000-0000-000000000001', 'test orders');
		INSERT INTO dead_letters (consumer_id, message_id, message_text, key, reason, state, resolved_at)
		SELECT 1, message_id('evt_' || n), 'evt_' || n, 'order-1', 'permanent', 'discarded', now() FROM generate_series(1, 2) AS n`)

	notes := map[string]string{}
	for _, e := range b.find(t, "order-1").Timeline() {
		if e.Kind == history.Decision {
			notes[e.Message.ID] = e.Note
		}
	}

	require.Equal(t, map[string]string{"evt_1": "test orders", "evt_2": ""}, notes)
}
