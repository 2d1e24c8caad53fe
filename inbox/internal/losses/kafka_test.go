package losses_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/lostcommits"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// After a failover, messages in memory ran before anything had looked for lost commits.
// They overtook the messages of the gap.
func TestTracker_UncheckedServer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name    string
		config  inbox.Config
		prepare bool
		msgs    []*handler.Message
	}{
		{name: "Handler", msgs: inboxkit.DistinctKeys(1)},
		{name: "Prepare", prepare: true, msgs: inboxkit.DistinctKeys(1)},
		{name: "Batch", config: inbox.Config{MaxBatch: 10, Workers: 1}, msgs: inboxkit.DistinctKeys(20)},
		{name: "StoredInItsKey", config: inbox.Config{Ordering: inbox.ViaInbox}, msgs: inboxkit.DistinctKeys(1)},
		{name: "StoredWithoutKey", config: inbox.Config{Ordering: inbox.ViaInbox}, msgs: []*handler.Message{inboxkit.Message("evt_1")}},
		{name: "DeadLetter", msgs: []*handler.Message{inboxkit.Message("")}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := inboxkit.SetupQuiet(t)
			var runs atomic.Int64
			if tt.prepare {
				tt.config.Prepare = func(context.Context, *handler.Message) error { runs.Add(1); return nil }
			}
			in := b.Inbox(t, func(context.Context, pgx.Tx, *handler.Message) error { runs.Add(1); return nil }, tt.config)
			source := inboxkit.CheckedElsewhere{Msgs: tt.msgs, Results: make(chan error, len(tt.msgs))}
			ctx, stop := context.WithCancel(t.Context())
			ended := make(chan error)
			go func() { ended <- in.Run(ctx, source) }()
			defer func() {
				stop()
				require.NoError(t, <-ended)
			}()

			for range tt.msgs {
				require.ErrorIs(t, <-source.Results, lostcommits.ErrUnchecked)
			}

			require.Zero(t, runs.Load())
			require.Zero(t, in.Stats().FailedAttempts)
			require.Zero(t, b.Count(t, `SELECT count(*) FROM processed_messages`))
		})
	}
}

// A purge during a long interruption would make the messages of the gap too old to run.
func TestTracker_PurgeWaitsForAGap(t *testing.T) {
	t.Parallel()

	b := inboxkit.SetupQuiet(t)
	b.MakePurgeDue(t)
	b.InsertRecords(t, "shipping", "old-", 3, "15 days")
	in, losses := b.Inbox(t, inboxkit.Effect, inbox.Config{}), lostcommits.NewStore(b.Schema)
	lost := lostcommits.Loss{
		ID: pgtype.UUID{Valid: true}, Consumer: "shipping", Source: "shipping", Since: time.Now(), Until: time.Now(),
		Gap: &lostcommits.Gap{Partition: lostcommits.Partition{Topic: "payments"}, From: 1, To: 2},
	}
	require.NoError(t, losses.Note(t.Context(), b.Pool, lost))

	purged, err := inboxkit.PurgeOnce(t.Context(), in)
	require.NoError(t, err)
	require.Zero(t, purged)

	_, err = losses.Decide(t.Context(), b.Pool, lost.ID, lostcommits.Accept, "ann")
	require.NoError(t, err)
	purged, err = inboxkit.PurgeOnce(t.Context(), in)
	require.NoError(t, err)
	require.EqualValues(t, 3, purged)
}
