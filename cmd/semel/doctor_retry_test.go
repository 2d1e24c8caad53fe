package main_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// The doctor reported 24 hours for retries that ended within 31 seconds. It
// states the shortest and the longest time, and names the keys that retries block.
func TestDoctor_RetryTimesAndBlockedKeys(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	fail := func(context.Context, pgx.Tx, *handler.Message) error {
		return handler.RetryAfter(day, errors.New("unavailable"))
	}
	for name, cfg := range map[string]inbox.Config{"ledger": {Ordering: inbox.Strict}, "mail": {Retry: inbox.Retry{Attempts: 8}}} {
		cfg.Schema, cfg.Logger = db.Schema, slog.New(slog.DiscardHandler)
		in, err := inbox.New(db.Pool, name, fail, cfg)
		require.NoError(t, err)
		for i := range 44 {
			_, err = in.Process(t.Context(), &handler.Message{ID: fmt.Sprint("evt_", i), Key: fmt.Append(nil, "\x1baccount-", i%22)})
			require.NoError(t, err)
		}
	}
	report := func() string { return strings.Join(strings.Fields(doctor(t, db, nil).stdout), " ") }

	text := report()
	require.Contains(t, text, `"ledger": a failing message is retried for at least 1h3m and is dead-lettered after at most 4h9m`)
	require.Contains(t, text, `"mail": a failing message is dead-lettered after at most 33s`)
	require.Contains(t, text, `ok blocked keys, consumer "ledger"`)

	_, err := db.Pool.Exec(t.Context(), `UPDATE inbox_messages SET first_failed_at = now() - interval '5 minutes'`)
	require.NoError(t, err)
	text = report()
	require.Contains(t, text, `warning blocked keys, consumer "ledger": "\x1baccount-0" for 5m`)
	require.Contains(t, text, "and 2 more")
	require.NotContains(t, text, `blocked keys, consumer "mail"`)
}
