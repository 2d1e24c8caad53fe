package retention_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/tables/dedupstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
	"github.com/semel-go/semel/transports/webhook"
)

// keptAges purges records that are 10, 20, 40 and 100 days old, and returns the ages that remain.
func keptAges(t *testing.T, b *inboxkit.Bundle, in *inbox.Inbox) (kept []string) {
	t.Helper()
	b.Exec(t, `DELETE FROM processed_messages WHERE message_text LIKE 'aged-%'`)
	ages := []string{"10", "20", "40", "100"}
	for _, age := range ages {
		b.InsertRecords(t, "shipping", "aged-"+age+"-", 1, age+" days")
	}
	_, err := inboxkit.PurgeOnce(t.Context(), in)
	require.NoError(t, err)
	for _, age := range ages {
		if b.Count(t, `SELECT count(*) FROM processed_messages WHERE message_text = $1`, "aged-"+age+"-1") == 1 {
			kept = append(kept, age)
		}
	}
	return kept
}

// wrappedInbox is a user's Storer that hides the inbox.
type wrappedInbox struct{ next webhook.Storer }

func (w wrappedInbox) Store(ctx context.Context, msg *handler.Message) (handler.Outcome, error) {
	return w.next.Store(ctx, msg)
}

// Paddle replays an event for 90 days. A process without the webhook handler purged its record after 14.
func TestProviderRetention_OtherProcessPurges(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	stripe, paddle := webhook.Stripe(inboxkit.ProviderSecret), webhook.Paddle(inboxkit.ProviderSecret)
	tests := []struct {
		name    string
		receive func(t *testing.T, in *inbox.Inbox)
		want    []string
	}{
		{name: "Stripe", want: []string{"10", "20"}, receive: func(t *testing.T, in *inbox.Inbox) {
			inboxkit.Receive(t, in, stripe, webhook.Config{})
		}},
		{name: "OnlyRises", want: []string{"10", "20", "40"}, receive: func(t *testing.T, in *inbox.Inbox) {
			inboxkit.Receive(t, in, stripe, webhook.Config{})
			inboxkit.Receive(t, in, paddle, webhook.Config{})
			inboxkit.Receive(t, in, stripe, webhook.Config{})
		}},
		{name: "Wrapped", want: []string{"10", "20"}, receive: func(t *testing.T, in *inbox.Inbox) {
			inboxkit.Receive(t, wrappedInbox{in}, stripe, webhook.Config{})
		}},
		{name: "Accept", want: []string{"10", "20"}, receive: func(t *testing.T, in *inbox.Inbox) {
			inboxkit.Receive(t, nil, stripe, webhook.Config{Accept: in.Process})
		}},
		{name: "BeforeAnyRequest", want: []string{"10", "20"}, receive: func(t *testing.T, in *inbox.Inbox) {
			_, err := webhook.NewHandler(in, stripe, webhook.Config{})
			require.NoError(t, err)
			_, err = in.Process(t.Context(), inboxkit.Message("started"))
			require.NoError(t, err)
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := inboxkit.SetupQuiet(t)
			worker := b.Inbox(t, inboxkit.Effect, inbox.Config{})
			_, err := worker.Process(t.Context(), inboxkit.Message("first"))
			require.NoError(t, err)
			require.Equal(t, []string{"10"}, keptAges(t, b, worker))

			tt.receive(t, b.Inbox(t, inboxkit.Effect, inbox.Config{}))

			require.Equal(t, tt.want, keptAges(t, b, worker))
		})
	}
}

// A later process with a shorter need changes neither the purge, nor the check too_old, nor what the doctor reads.
func TestProviderRetention_AllAgree(t *testing.T) {
	t.Parallel()

	b := inboxkit.SetupQuiet(t)
	inboxkit.Receive(t, b.Inbox(t, inboxkit.Effect, inbox.Config{}), webhook.Paddle(inboxkit.ProviderSecret), webhook.Config{})
	in := b.Inbox(t, inboxkit.Effect, inbox.Config{})
	inboxkit.Receive(t, in, webhook.Stripe(inboxkit.ProviderSecret), webhook.Config{})

	require.Equal(t, []string{"10", "20", "40"}, keptAges(t, b, in))
	for age, want := range map[time.Duration]handler.Outcome{50 * inboxkit.Day: handler.Processed, 110 * inboxkit.Day: handler.Dead} {
		outcome, err := in.Process(t.Context(), &handler.Message{ID: age.String(), Origin: handler.Origin{Time: time.Now().Add(-age)}})
		require.NoError(t, err)
		require.Equal(t, want, outcome)
	}
	recorded, err := dedupstore.New(b.Schema).LoadSettings(t.Context(), b.Pool)
	require.NoError(t, err)
	require.Equal(t, 92*inboxkit.Day, recorded[0].Settings.Retention)
}

func TestProviderRetention_Explicit(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name      string
		retention time.Duration
		want      []string
		warnings  int
	}{
		{name: "Shorter", retention: 14 * inboxkit.Day, want: []string{"10"}, warnings: 1},
		{name: "Longer", retention: 50 * inboxkit.Day, want: []string{"10", "20", "40"}},
		{name: "Forever", retention: inbox.KeepForever, want: []string{"10", "20", "40", "100"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b, log := inboxkit.SetupQuiet(t), &testkit.Log{}
			in := b.Inbox(t, inboxkit.Effect, inbox.Config{Retention: tt.retention, Logger: log.Logger(slog.LevelWarn)})

			inboxkit.Receive(t, in, webhook.Stripe(inboxkit.ProviderSecret), webhook.Config{})

			require.Equal(t, tt.want, keptAges(t, b, in))
			require.Len(t, log.Lines("Retention is shorter than the webhook provider's resend window"), tt.warnings)
		})
	}
}

// withoutGrant returns a pool whose role may not store a provider's retention.
func withoutGrant(t *testing.T, b *inboxkit.Bundle) *pgxpool.Pool {
	t.Helper()
	pool := b.AsApplication(t)
	b.Exec(t, `REVOKE UPDATE (provider_retention) ON consumers FROM `+pool.Config().ConnConfig.User)
	return pool
}

func mountStripe(t *testing.T, in *inbox.Inbox) {
	t.Helper()
	_, err := webhook.NewHandler(in, webhook.Stripe(inboxkit.ProviderSecret), webhook.Config{})
	require.NoError(t, err)
}

// A role may not store Stripe's retention, so another process would purge ids that Stripe can still resend.
// The consumer does not start until the role has the grant, even if a webhook has arrived first.
func TestProviderRetention_MayNotStoreAtTheStart(t *testing.T) {
	t.Parallel()

	b := inboxkit.SetupQuiet(t)
	pool := withoutGrant(t, b)
	in := b.InboxOn(t, pool, "shipping", inboxkit.Effect, inbox.Config{})
	inboxkit.Receive(t, in, webhook.Stripe(inboxkit.ProviderSecret), webhook.Config{})
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()

	err := in.Ready(ctx)

	require.ErrorIs(t, err, schema.ErrForbidden)
	require.ErrorContains(t, err, "semel migrate grants")
	require.ErrorIs(t, in.Work(ctx), schema.ErrForbidden)
	require.ErrorIs(t, in.Run(ctx, inboxkit.NewScripted()), schema.ErrForbidden)

	b.Exec(t, `GRANT UPDATE (provider_retention) ON consumers TO `+pool.Config().ConnConfig.User)
	require.NoError(t, in.Ready(ctx))
	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM consumers WHERE provider_retention = '32 days'`))
}

// A consumer starts without that grant if no purge depends on it.
func TestProviderRetention_GrantNotNeeded(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name     string
		cfg      inbox.Config
		provider time.Duration
		isStored bool
	}{
		{name: "NoProvider"},
		{name: "ProviderWithinTheDefault", provider: 3 * inboxkit.Day},
		{name: "OwnRetention", provider: 32 * inboxkit.Day, cfg: inbox.Config{Retention: 40 * inboxkit.Day}},
		{name: "StoredEarlier", provider: 32 * inboxkit.Day, isStored: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := inboxkit.SetupQuiet(t)
			if tt.isStored {
				earlier := b.Inbox(t, inboxkit.Effect, inbox.Config{})
				mountStripe(t, earlier)
				require.NoError(t, earlier.Ready(t.Context()))
			}
			in := b.InboxOn(t, withoutGrant(t, b), "shipping", inboxkit.Effect, tt.cfg)
			control.AskRetention(in, tt.provider)

			require.NoError(t, in.Ready(t.Context()))
		})
	}
}

// A running consumer without that grant gets its first webhook of Stripe. It accepts the webhook and stays
// ready, and its own purge keeps the records.
func TestProviderRetention_MayNotStoreWhileRunning(t *testing.T) {
	t.Parallel()

	b, log := inboxkit.SetupQuiet(t), &testkit.Log{}
	in := b.InboxOn(t, withoutGrant(t, b), "shipping", inboxkit.Effect, inbox.Config{Logger: log.Logger(slog.LevelWarn)})
	require.NoError(t, in.Ready(t.Context()))

	inboxkit.Receive(t, in, webhook.Stripe(inboxkit.ProviderSecret), webhook.Config{})

	require.NoError(t, in.Ready(t.Context()))
	require.Equal(t, []string{"10", "20"}, keptAges(t, b, in))
	require.Len(t, log.Lines("could not store the retention of a webhook provider"), 1)
}

// If the time cannot be stored, neither is the message. Once it is stored, a request does not touch it.
func TestProviderRetention_StoredOnceAndFirst(t *testing.T) {
	t.Parallel()

	b := inboxkit.SetupQuiet(t)
	in := b.Inbox(t, inboxkit.Effect, inbox.Config{})
	_, err := in.Process(t.Context(), inboxkit.Message("started"))
	require.NoError(t, err)
	_, err = webhook.NewHandler(in, webhook.Stripe(inboxkit.ProviderSecret), webhook.Config{})
	require.NoError(t, err)

	b.Exec(t, `ALTER TABLE consumers ADD CONSTRAINT unwritable CHECK (provider_retention IS NULL)`)
	_, err = in.Store(t.Context(), inboxkit.Message("refused"))
	require.ErrorContains(t, err, "store the retention of webhook providers")

	b.Exec(t, `ALTER TABLE consumers DROP CONSTRAINT unwritable`)
	inboxkit.Receive(t, in, webhook.Stripe(inboxkit.ProviderSecret), webhook.Config{})
	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM consumers WHERE provider_retention = '32 days'`))

	b.Exec(t, `ALTER TABLE consumers DROP COLUMN provider_retention`)
	inboxkit.Receive(t, in, webhook.Stripe(inboxkit.ProviderSecret), webhook.Config{})
}

// A pool for a pooler in transaction mode prepares no statement, so the server names no parameter's type.
func TestProviderRetention_Unprepared(t *testing.T) {
	t.Parallel()

	b := inboxkit.SetupQuiet(t)
	cfg := b.Pool.Config()
	cfg.ConnConfig.DefaultQueryExecMode = pgx.QueryExecModeExec
	pool, err := pgxpool.NewWithConfig(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(pool.Close)

	inboxkit.Receive(t, b.InboxOn(t, pool, "shipping", inboxkit.Effect, inbox.Config{}), webhook.Stripe(inboxkit.ProviderSecret), webhook.Config{})

	require.Equal(t, []string{"10", "20"}, keptAges(t, b, b.InboxOn(t, pool, "shipping", inboxkit.Effect, inbox.Config{})))
}

// A program may set the inbox of its wrapper after it has made the handler.
func TestProviderRetention_InboxSetLater(t *testing.T) {
	t.Parallel()

	_, err := webhook.NewHandler(&struct{ *inbox.Inbox }{}, webhook.Stripe(inboxkit.ProviderSecret), webhook.Config{})

	require.NoError(t, err)
}
