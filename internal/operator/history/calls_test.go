package history_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// A call was started and its message was then processed, so no attempt will finish the call.
// The list of calls showed it as unknown, and the message's history as started.
func TestFind_CallThatNoAttemptWillFinish(t *testing.T) {
	t.Parallel()

	b := setup(t)
	process(t, b.inbox(t, "billing", succeed, inbox.Config{}), paid("evt_1"), handler.Processed)
	b.exec(t, `
		INSERT INTO calls (consumer_id, message_id, step, idempotency_key, state, lease_until)
		SELECT consumer_id, message_id, step, step, 1, now() + lease::interval
		FROM processed_messages, (VALUES ('abandoned', '-1 hour'), ('running', '1 hour')) AS c (step, lease)`)

	states := map[string]string{}
	for _, call := range b.find(t, "evt_1").Messages[0].Calls {
		states[call.Step] = call.State
	}

	require.Equal(t, map[string]string{"abandoned": "unknown", "running": "started"}, states)
}
