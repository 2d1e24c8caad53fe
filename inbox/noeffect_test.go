package inbox_test

import (
	"log/slog"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
)

// After a rollback, the fallback skipped ten messages of a new type without a log line.
func TestProcess_LogsEachSkippedTypeOnce(t *testing.T) {
	t.Parallel()

	var log testkit.Log
	routes := handler.Mux(map[string]handler.Func{"viewed": handler.Skip}, handler.Skip)
	in := inboxkit.Setup(t).Inbox(t, routes, inbox.Config{Logger: log.Logger(slog.LevelWarn)})

	for i, kind := range []string{"viewed", "refunded", "refunded", "disputed"} {
		inboxkit.RequireOutcome(t, in, &handler.Message{ID: strconv.Itoa(i), Type: kind}, handler.Skipped)
	}

	require.Len(t, log.Lines("type has no route"), 2)
	require.True(t, log.Has("type=refunded") && log.Has("type=disputed"), log.String())
}
