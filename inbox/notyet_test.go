package inbox_test

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
)

// A webhook arrives before its order, and its handler asks for a wait. That is ordinary, unless it lasts for minutes.
// A provider's error with a delay is a warning from the start.
func TestRetryAfter_LogLevel(t *testing.T) {
	t.Parallel()

	notYet := errors.New("no order yet")
	unavailable := &http.Response{StatusCode: http.StatusServiceUnavailable, Header: http.Header{"Retry-After": {"3600"}}, Body: http.NoBody}
	for name, tt := range map[string]struct {
		err   error
		first string
	}{
		"OwnWait":  {handler.RetryAfter(time.Hour, notYet), "INFO"},
		"Unmarked": {notYet, "WARN"},
		"Provider": {httpbreaker.Check(unavailable), "WARN"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b, log := setup(t), &testkit.Log{}
			in := b.Inbox(t, func(context.Context, pgx.Tx, *handler.Message) error { return tt.err },
				inbox.Config{QuickAttempts: 1, Retry: inbox.Retry{Attempts: 9, Delay: time.Hour, MaxDelay: time.Hour}, Logger: log.Logger(slog.LevelInfo)})

			requireOutcome(t, in, inboxkit.Message("early"), handler.Stored)
			require.True(t, log.Has("level="+tt.first, "attempt failed", "attempt=1"), log.String())

			b.Exec(t, `UPDATE inbox_messages SET ready_at = now(), first_failed_at = now() - interval '181 s'`)
			works(t, in)
			testkit.Await(t, "a warning", func() bool { return log.Has("level=WARN", "attempt failed", "attempt=2") })
		})
	}
}
