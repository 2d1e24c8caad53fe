package outbox_test

import (
	"cmp"
	"context"
	"strconv"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

// idle returns a relay that does not run.
func (b *testBundle) idle(t *testing.T, cfg outbox.RelayConfig) *outbox.Relay {
	t.Helper()
	cfg.Schema = cmp.Or(cfg.Schema, b.Schema)
	relay, err := outbox.NewRelay(b.Pool, &recorder{}, cfg)
	require.NoError(t, err)
	return relay
}

func flush(t *testing.T, relay *outbox.Relay) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	return relay.Flush(ctx)
}

func TestFlush_WaitsForTheEventsOfAllRelays(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for name, done := range map[string]outbox.Done{"Mark": outbox.Mark, "Delete": outbox.Delete} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b, p := setup(t), &recorder{}
			first := b.relay(t, p, outbox.RelayConfig{Done: done})
			b.relay(t, p, outbox.RelayConfig{Done: done})
			var events []outbox.Event
			for i := range 20 {
				events = append(events, order(strconv.Itoa(i), 1))
			}
			b.write(t, events...)

			require.NoError(t, flush(t, first.Relay))

			require.GreaterOrEqual(t, len(p.messages()), len(events))
			require.Zero(t, query[int](t, b, `SELECT count(*)::int FROM semel.outbox WHERE published_at IS NULL`))
		})
	}
}

// Each publish writes another event, so the outbox is never empty.
func TestFlush_IgnoresLaterEvents(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.write(t, order("1", 1))
	relay := b.relay(t, &recorder{answer: func(ctx context.Context, _ *handler.Message) error {
		return pgx.BeginFunc(ctx, b.Pool, func(tx pgx.Tx) error { return b.writer.Write(ctx, tx, order(outbox.NewID(), 1)) })
	}}, outbox.RelayConfig{})

	require.NoError(t, flush(t, relay.Relay))
}

// No relay runs, so Flush returns nil only if it waits for nothing.
func TestFlush_WaitsOnlyForEventsThatMayBePublished(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name, first string
		policy      outbox.Quarantine
		waits       bool
	}{
		{name: "BehindAFailedEvent", first: "next_attempt_at = now()"},
		{name: "BehindAHeldQuarantine", first: "quarantined_at = now()"},
		{name: "BehindAPassedQuarantine", first: "quarantined_at = now()", policy: outbox.Continue, waits: true},
		{name: "BehindADiscardedEvent", first: "quarantined_at = now(), discarded_at = now()", waits: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.write(t, order("1", 1), order("1", 2))
			b.exec(t, `UPDATE semel.outbox SET attempts = 1, `+tt.first+` WHERE version = 1`)
			relay := b.idle(t, outbox.RelayConfig{Quarantine: tt.policy})
			if !tt.waits {
				require.NoError(t, flush(t, relay))
				return
			}
			ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
			defer cancel()
			require.ErrorIs(t, relay.Flush(ctx), context.DeadlineExceeded)
		})
	}
}

func TestFlush_MissingOutboxIsAnError(t *testing.T) {
	t.Parallel()

	err := flush(t, setup(t).idle(t, outbox.RelayConfig{Schema: "never_migrated"}))

	require.ErrorContains(t, err, "does not exist")
}
