package console_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
)

// The process died repeatedly while a message ran. That also happens after kills from outside, so no
// page blames the message or the handler, and the advice includes a plain replay.
func TestPages_DoNotBlameACrashedMessage(t *testing.T) {
	t.Parallel()

	b := setup(t)
	require.NoError(t, b.Inbox.Ready(t.Context()))
	b.Exec(t, `INSERT INTO dead_letters (consumer_id, message_id, reason) VALUES (consumer_id('shipping'), gen_random_uuid(), 'crashed')`)
	ann := b.visit(t, "ann")

	for _, p := range []*page{ann.get(""), ann.cause()} {
		p.says(http.StatusOK, "“shipping”: the process died repeatedly while handling", "If it was killed from outside, replay").omits("crashes")
	}
	ann.get("message?letter=1").says(http.StatusOK, "process died repeatedly").omits("crashes")
}
