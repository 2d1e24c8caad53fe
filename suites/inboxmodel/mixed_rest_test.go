package inboxmodel_test

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Messages behind a parked letter count as being at rest, but a process with BestEffort can still run them.
// The checker then met a running timer, and took it for lost.
func TestMixed_TimerRunsPastALetter(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Exec(t, timerTables)
	b.Exec(t, `
		INSERT INTO consumers (id, name) VALUES (1, 'seats');
		INSERT INTO wanted (name, body, not_before, key) VALUES ('t1', '', now(), 'a');
		INSERT INTO inbox_messages (consumer_id, message_id, message_text, ready_at, lease_owner)
		VALUES (1, message_id('t1'), 't1', now() + interval '1 minute', gen_random_uuid())`)
	w := &world{pool: b.Pool, seen: &observations{}}
	w.seen.begin(features{})
	require.ErrorContains(t, w.checkTimers(t.Context()), lost, "nothing explains work after the rest")

	b.Exec(t, `
		INSERT INTO dead_letters (consumer_id, message_id, reason) VALUES (1, message_id('m1'), 'permanent');
		INSERT INTO inbox_messages (consumer_id, message_id, key_hash, parked_at, dead_letter_id)
		SELECT consumer_id, message_id, 7, now(), id FROM dead_letters`)
	require.NoError(t, w.checkTimers(t.Context()))

	b.Exec(t, `UPDATE dead_letters SET state = 'discarded', resolved_at = now()`)
	require.ErrorContains(t, w.checkTimers(t.Context()), lost, "a closed letter excuses nothing")

	b.Exec(t, `UPDATE dead_letters SET state = 'open', resolved_at = NULL`)
	b.Exec(t, `DELETE FROM inbox_messages WHERE message_text = 't1'`)
	require.ErrorContains(t, w.checkTimers(t.Context()), lost)
}
