package losses_test

import (
	"crypto/rand"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/tables/lostcommits"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
	"github.com/semel-go/semel/transports/memory"
)

// migratedAt returns the bundle of a private server.
func migratedAt(t *testing.T, url string) *inboxkit.Bundle {
	t.Helper()
	pool, err := pgxpool.New(t.Context(), url+"&pool_max_conns=10&search_path=semel")
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	_, err = schema.Up(t.Context(), pool, schema.Default, schema.Version)
	require.NoError(t, err)
	db := &pgtest.DB{Schema: schema.Default, Pool: pool}
	return &inboxkit.Bundle{Adjust: inboxkit.Quiet, DB: db, Events: &inboxkit.Recorder{}}
}

func deadMessage() *handler.Message { return &handler.Message{ID: rand.Text(), Type: "dead"} }

// ageRecords makes the consumer's records as old as the interval.
func ageRecords(t *testing.T, w *inboxkit.Sampled, interval string) {
	t.Helper()
	w.Bundle.Exec(t, `UPDATE processed_messages SET processed_at = now() - $2::text::interval WHERE consumer_id = consumer_id($1)`, w.Consumer(), interval)
}

func purge(t *testing.T, w *inboxkit.Sampled) {
	t.Helper()
	deleted, err := dedup.NewStore("").Purge(t.Context(), w.Bundle.Pool, dedup.MinRetention, dedup.PurgeConfig{Consumer: w.Consumer()})
	require.NoError(t, err)
	require.NotZero(t, deleted)
}

// resendCase is the part of one consumer in TestResend_AfterRestore. All its steps are optional.
type resendCase struct {
	name string
	cfg  inbox.Config

	// kept runs before the snapshot. Lost runs after it, and loses a message if it is set.
	kept, lost func(*testing.T, *inboxkit.Sampled)

	// sentAgo is the age of the oldest lost message.
	sentAgo time.Duration
}

func resendCases() []resendCase {
	processes := func(msg func() *handler.Message) func(*testing.T, *inboxkit.Sampled) {
		return func(t *testing.T, w *inboxkit.Sampled) {
			t.Helper()
			w.ProcessEach(t, msg())
		}
	}
	one := processes(inboxkit.Fresh)
	cases := []resendCase{
		{name: "LostProcess", kept: one, lost: one},
		{name: "LostWithTheConsumersName", lost: one},
		{name: "LostDeadLetter", kept: one, lost: processes(deadMessage)},
		{name: "LostViaInbox", cfg: inbox.Config{Ordering: inbox.ViaInbox}, kept: one, lost: processes(func() *handler.Message { return inboxkit.Keyed("k1", "k") })},
		{name: "LostAfterABacklog", kept: one, sentAgo: 3 * time.Hour, lost: processes(func() *handler.Message {
			return &handler.Message{ID: "late", OccurredAt: time.Now().Add(-3 * time.Hour)}
		})},
		{name: "LostAfterAPurge", lost: one, kept: func(t *testing.T, w *inboxkit.Sampled) {
			t.Helper()
			one(t, w)
			ageRecords(t, w, "2 days")
			purge(t, w)
			one(t, w)
		}},

		{name: "Kept", kept: one},
		{name: "KeptWithoutID", kept: processes(func() *handler.Message { return &handler.Message{Payload: []byte("x")} })},
		{name: "KeptWithAlias", kept: processes(func() *handler.Message { return &handler.Message{ID: "a", AliasID: "b"} })},
		{name: "KeptInShadowMode", cfg: inbox.Config{Shadow: true}, kept: func(t *testing.T, w *inboxkit.Sampled) {
			t.Helper()
			w.ProcessEach(t, inboxkit.Message("a"), inboxkit.Message("a"), &handler.Message{ID: "a", Payload: []byte("other")})
		}},
		{name: "Purged", kept: func(t *testing.T, w *inboxkit.Sampled) {
			t.Helper()
			one(t, w)
			ageRecords(t, w, "2 days")
			purge(t, w)
		}},
		{name: "DuplicatePurged", kept: func(t *testing.T, w *inboxkit.Sampled) {
			t.Helper()
			w.Bundle.Watch(t, w.Consumer(), inbox.Config{}).ProcessEach(t, inboxkit.Message("old"))
			ageRecords(t, w, "2 days")
			w.ProcessEach(t, inboxkit.Fresh(), inboxkit.Message("old"))
			purge(t, w)
		}},
		{name: "Discarded", kept: func(t *testing.T, w *inboxkit.Sampled) {
			t.Helper()
			w.ProcessEach(t, deadMessage())
			id := w.Bundle.Count(t, `SELECT id FROM dead_letters WHERE consumer_id = consumer_id($1)`, w.Consumer())
			require.NoError(t, inboxstore.New("").Discard(t.Context(), w.Bundle.Pool, int64(id), "ann"))
		}},
		{name: "StoreTxRolledBack", kept: func(t *testing.T, w *inboxkit.Sampled) {
			t.Helper()
			one(t, w)
			tx, err := w.Bundle.Pool.Begin(t.Context())
			require.NoError(t, err)
			_, err = w.StoreTx(t.Context(), tx, inboxkit.Fresh())
			require.NoError(t, errors.Join(err, tx.Rollback(t.Context())))
		}},
	}
	for _, way := range []string{"ProcessBatch", "Store", "StoreAll"} {
		accept := func(t *testing.T, w *inboxkit.Sampled) {
			t.Helper()
			inboxkit.WaysToAccept()[way](t, w.Bundle, w.Inbox, inboxkit.Fresh())
		}
		cfg := inbox.Config{MaxBatch: 10}
		cases = append(cases, resendCase{name: "Lost" + way, cfg: cfg, kept: accept, lost: accept}, resendCase{name: "Kept" + way, cfg: cfg, kept: accept})
	}
	return cases
}

// A restore removed messages that RabbitMQ or a webhook's sender had seen acknowledged.
// The consumer continued without a word, so no operator had them sent again.
//
// All consumers share one restart and one restore, so the subtests run in order.
func TestResend_AfterRestore(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	services.Postgres(t)
	server := pgserver.New(t, "")
	b := migratedAt(t, server.URL())
	restart := func(whileStopped func()) {
		server.Stop()
		whileStopped()
		b.Pool.Reset()
		require.NoError(t, server.Start(t.Context()))
	}
	cases := resendCases()
	consumers := make([]*inboxkit.Sampled, len(cases))
	for i, c := range cases {
		consumers[i] = b.Watch(t, c.name, c.cfg)
		if c.kept != nil {
			c.kept(t, consumers[i])
		}
	}
	predecessor := b.Watch(t, "Successor", inbox.Config{})
	predecessor.ProcessEach(t, inboxkit.Fresh())
	ageRecords(t, predecessor, "2 hours")
	running, queue := b.Watch(t, "Running", inbox.Config{}), memory.NewQueue("payments")
	done := make(chan error, 1)
	go func() { done <- running.Run(t.Context(), memory.NewSource(queue)) }()
	t.Cleanup(func() { require.NoError(t, <-done) })
	require.NoError(t, errors.Join(queue.Publish(t.Context(), []*handler.Message{inboxkit.Fresh()})...))
	testkit.Await(t, "the source's first message", func() bool { return running.Stats().Processed == 1 })

	var snapshot *pgserver.Server
	restart(func() {
		var err error
		snapshot, err = server.Copy(t.Context())
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, snapshot.Close()) })
	})
	first := time.Now()
	for i, c := range cases {
		if c.lost != nil {
			c.lost(t, consumers[i])
			consumers[i].RequireNoLoss(t)
		}
	}
	successor := b.Watch(t, "Successor", inbox.Config{})
	successor.ProcessEach(t, inboxkit.Fresh())
	require.NoError(t, errors.Join(queue.Publish(t.Context(), []*handler.Message{inboxkit.Fresh()})...))
	testkit.Await(t, "the source's second message", func() bool { return running.Stats().Processed == 2 })
	last := time.Now()
	restart(func() { require.NoError(t, server.Restore(t.Context(), snapshot)) })

	for i, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			w := consumers[i]
			w.ProcessEach(t, inboxkit.Fresh(), inboxkit.Fresh())
			if c.lost == nil {
				w.RequireNoLoss(t)
				return
			}
			w.RequireSpan(t, last.Add(-c.sentAgo), last)
			w.RequireSpan(t, first, last)
			require.False(t, w.Stats().Paused)
		})
	}
	t.Run("SpanBeginsBeforeTheProcess", func(t *testing.T) {
		successor.ProcessEach(t, inboxkit.Fresh())
		span := successor.RequireSpan(t, first.Add(-2*time.Hour), last)
		require.True(t, span.Since.After(first.Add(-3*time.Hour)), "the last surviving record bounds the span")
	})
	t.Run("IdleSourceUntilAccepted", func(t *testing.T) {
		testkit.Await(t, "the report", func() bool { return len(running.Recorded(t)) > 0 })
		span := running.RequireSpan(t, first, last)

		_, err := lostcommits.NewStore("").Decide(t.Context(), b.Pool, span.ID, lostcommits.Accept, "ann")
		require.NoError(t, err)
		testkit.Await(t, "the end of the report", func() bool { return len(running.Stats().Losses) == 0 })
	})
}

// A synchronous standby has every acknowledged message, and a lagging one lacks the last.
func TestResend_AfterFailover(t *testing.T) {
	t.Parallel()

	services.Long(t)
	pair := pgserver.StartPair(t, pgserver.PairConfig{})
	b := migratedAt(t, pair.URL())
	w := b.Watch(t, "billing", inbox.Config{})
	failOver := func() {
		pair.Failover(t)
		b.Pool.Reset()
		w.ProcessEach(t, inboxkit.Fresh())
	}

	inboxkit.ProcessAll(t, w.Inbox, inboxkit.DistinctKeys(500)...)
	failOver()
	w.RequireNoLoss(t)

	pair.RenewStandby(t)
	pair.Standby.Stop()
	b.Pool.Reset()
	first := time.Now()
	inboxkit.ProcessAll(t, w.Inbox, inboxkit.Fresh(), inboxkit.Fresh())
	last := time.Now()
	failOver()
	w.RequireSpan(t, first, last)
}
