package main_test

import (
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// A service took its ids from the payload. The log and the dead letters showed only their hashes,
// which looked like the UUIDs of other orders.
func TestDLQ_ShowsTheResultOfConfigID(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	var log testkit.Log
	b := inboxkit.Setup(t)
	in := b.Inbox(t, inboxkit.FailPermanently, inbox.Config{
		ID: func(msg *handler.Message) (string, error) { return "order:" + string(msg.Payload), nil }, Logger: log.Logger(slog.LevelError),
	})
	inboxkit.RequireOutcome(t, in, &handler.Message{Payload: []byte("17")}, handler.Dead)

	require.Len(t, log.Lines("message dead-lettered", "order:17"), 1)
	require.Contains(t, mustRun(t, b.DB, "dlq", "show", "1"), "order:17")
	require.Contains(t, mustRun(t, b.DB, "dlq", "list"), "order:17")
}
