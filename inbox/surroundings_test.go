package inbox_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/webhook"
)

// An operator's pause waited for its COMMIT, and so held the consumer's row.
// A process that wanted to record its settings there could not start.
func TestStart_ConsumersRowIsLocked(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name      string
		hasPreset bool
		recorded  string
	}{
		{name: "Settings", recorded: `settings->>'workers' = '3'`},
		{name: "ProviderRetention", hasPreset: true, recorded: `settings->>'workers' = '3' AND provider_retention > '14 days'`},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b, log := setup(t), &testkit.Log{}
			require.NoError(t, b.Inbox(t, effect, inbox.Config{Workers: 1}).Ready(t.Context()))
			pause, err := b.Pool.Begin(t.Context())
			require.NoError(t, err)
			defer func() { _ = pause.Rollback(t.Context()) }()
			_, err = pause.Exec(t.Context(), `UPDATE consumers SET paused_at = now()`)
			require.NoError(t, err)
			in := b.Inbox(t, effect, inbox.Config{Workers: 3, StatementTimeout: time.Second, Logger: log.Logger(slog.LevelWarn)})
			if tt.hasPreset {
				_, err := webhook.NewHandler(in, webhook.Stripe(inboxkit.ProviderSecret), webhook.Config{})
				require.NoError(t, err)
			}

			testkit.Await(t, "the start", func() bool { return in.Ready(t.Context()) == nil })

			require.True(t, log.Has("could not save the consumer's settings"))
			require.NoError(t, pause.Rollback(t.Context()))
			works(t, in)
			testkit.Await(t, "the settings", func() bool { return b.Count(t, `SELECT count(*) FROM consumers WHERE `+tt.recorded) == 1 })
		})
	}
}

// Messages were stored while the database's clock was 8 hours fast.
// After its correction they waited for 8 hours, and nothing reported them.
func TestWorker_ClockWasFast(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, log, handled := setup(t), &testkit.Log{}, make(chan string, 6)
	in := b.Inbox(t, func(_ context.Context, _ pgx.Tx, msg *handler.Message) error {
		handled <- msg.ID
		return nil
	}, inbox.Config{Logger: log.Logger(slog.LevelWarn)})
	for _, id := range []string{"first", "second", "failed", "failed since", "postponed", "leased"} {
		_, err := in.Store(t.Context(), keyed(id, "k"))
		require.NoError(t, err)
	}
	b.Exec(t, `
		UPDATE inbox_messages SET stored_at = stored_at + '8 hours', ready_at = ready_at + '8 hours';
		UPDATE inbox_messages SET attempts = 1, last_failed_at = stored_at, stored_at = now() WHERE message_text = 'failed';
		UPDATE inbox_messages SET attempts = 1, last_failed_at = now() WHERE message_text = 'failed since';
		UPDATE inbox_messages SET stored_at = now() WHERE message_text = 'postponed';
		UPDATE inbox_messages SET lease_owner = gen_random_uuid(), ready_at = now() + '1 hour' WHERE message_text = 'leased'`)

	works(t, in)

	testkit.Await(t, "three messages", func() bool { return in.Stats().Processed >= 3 })
	require.Equal(t, []string{"first", "second", "failed"}, []string{<-handled, <-handled, <-handled})
	require.Equal(t, 3, b.Count(t, `SELECT count(*) FROM inbox_messages WHERE ready_at > now() + '30 minutes'`))
	testkit.Await(t, "the warning", func() bool { return log.Has("released messages with timestamps in the future") })
}

// The disk of the handler's table was full, and Semel's tables had room.
// The log blamed a statement of the engine, and the operator's checks found nothing.
func TestFault_DiskFullIsNamed(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, log := setup(t), &testkit.Log{}
	b.trigger(t, `TRIGGER full_disk BEFORE INSERT ON effects`, `RAISE 'could not extend file' USING ERRCODE = 'disk_full'`)
	in := b.Inbox(t, effect, inbox.Config{Logger: log.Logger(slog.LevelWarn)})

	_, err := in.Process(t.Context(), message("evt_1"))

	require.ErrorIs(t, err, inbox.ErrOutage)
	require.True(t, log.Has("database disk is full", "could not extend file"))
	require.NoError(t, in.FlushActivity(t.Context()))
	state := health.NewStore(b.Schema).Read(t.Context(), b.Pool)
	concerns := health.Judge(state)
	require.Len(t, concerns, 1)
	require.Equal(t, health.NeedsPerson, concerns[0].Severity)
	require.Equal(t, `"shipping" cannot write: a database disk is full`, concerns[0].Summary())
	require.Contains(t, concerns[0].Error, "could not extend file")

	state.At = state.At.Add(5 * time.Minute)
	require.Empty(t, health.Judge(state), "the error has stayed away")
}
