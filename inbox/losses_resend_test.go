package inbox_test

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/lostcommits"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
	"github.com/semel-go/semel/transports/memory"
)

const lostCommits = "the database has lost commits"

// witnessed is a consumer whose reports of losses a test reads. Many share one private server.
type witnessed struct {
	*inbox.Inbox
	b   *testBundle
	log *testkit.Log
}

// migratedAt returns the bundle of a private server.
func migratedAt(t *testing.T, url string) *testBundle {
	t.Helper()
	pool, err := pgxpool.New(t.Context(), url+"&pool_max_conns=10&search_path=semel")
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	_, err = schema.Up(t.Context(), pool, schema.Default, schema.Version)
	require.NoError(t, err)
	db := &pgtest.DB{Schema: schema.Default, Pool: pool}
	return &testBundle{&inboxkit.Bundle{DB: db, Events: &recorder{}}}
}

// watch returns a new process of a consumer. Its handler fails the messages of type "dead".
func (b *testBundle) watch(t *testing.T, consumer string, cfg inbox.Config) *witnessed {
	t.Helper()
	w := &witnessed{b: b, log: &testkit.Log{}}
	cfg.Logger = w.log.Logger(slog.LevelError)
	cfg.StatementTimeout = deadline // a slow check would be repeated with a later message
	w.Inbox = b.InboxOn(t, b.Pool, consumer, func(_ context.Context, _ pgx.Tx, msg *handler.Message) error {
		if msg.Type == "dead" {
			return handler.Permanent(errors.New("no"))
		}
		return nil
	}, cfg)
	return w
}

func (w *witnessed) process(t *testing.T, msgs ...*handler.Message) {
	t.Helper()
	for _, msg := range msgs {
		_, err := w.Process(t.Context(), msg)
		require.NoError(t, err)
	}
}

func (w *witnessed) recorded(t *testing.T) []lostcommits.Loss {
	t.Helper()
	open, err := lostcommits.NewStore(w.b.Schema).List(t.Context(), w.b.Pool, lostcommits.Filter{Consumer: w.Consumer()})
	require.NoError(t, err)
	return open
}

// requireSpan requires one report in each place, whose span covers the times from first to last.
func (w *witnessed) requireSpan(t *testing.T, first, last time.Time) lostcommits.Loss {
	t.Helper()
	open, stats := w.recorded(t), w.Stats()
	require.Len(t, open, 1)
	require.WithinRange(t, first, open[0].Since, open[0].Until)
	require.WithinRange(t, last, open[0].Since, open[0].Until)
	require.Equal(t, w.Consumer(), open[0].Consumer)
	require.Len(t, w.log.Lines(lostCommits), 1)
	require.Len(t, stats.Losses, 1)
	require.True(t, stats.Losses[0].Since.Equal(open[0].Since))
	return open[0]
}

func (w *witnessed) requireNoLoss(t *testing.T) {
	t.Helper()
	require.Empty(t, w.log.Lines(lostCommits))
	require.Empty(t, w.Stats().Losses)
	require.Empty(t, w.recorded(t))
}

func fresh() *handler.Message { return message(rand.Text()) }

func deadMessage() *handler.Message { return &handler.Message{ID: rand.Text(), Type: "dead"} }

// ageRecords makes the consumer's records as old as the interval.
func (w *witnessed) ageRecords(t *testing.T, interval string) {
	t.Helper()
	w.b.Exec(t, `UPDATE processed_messages SET processed_at = now() - $2::text::interval WHERE consumer_id = consumer_id($1)`, w.Consumer(), interval)
}

func (w *witnessed) purge(t *testing.T) {
	t.Helper()
	deleted, err := dedup.NewStore("").Purge(t.Context(), w.b.Pool, dedup.MinRetention, dedup.PurgeConfig{Consumer: w.Consumer()})
	require.NoError(t, err)
	require.NotZero(t, deleted)
}

// resendCase is the part of one consumer in TestResend_AfterRestore. All its steps are optional.
type resendCase struct {
	name string
	cfg  inbox.Config

	// kept runs before the snapshot. Lost runs after it, and loses a message if it is set.
	kept, lost func(*testing.T, *witnessed)

	// sentAgo is the age of the oldest lost message.
	sentAgo time.Duration
}

func resendCases() []resendCase {
	processes := func(msg func() *handler.Message) func(*testing.T, *witnessed) {
		return func(t *testing.T, w *witnessed) {
			t.Helper()
			w.process(t, msg())
		}
	}
	one := processes(fresh)
	cases := []resendCase{
		{name: "LostProcess", kept: one, lost: one},
		{name: "LostWithTheConsumersName", lost: one},
		{name: "LostDeadLetter", kept: one, lost: processes(deadMessage)},
		{name: "LostViaInbox", cfg: inbox.Config{Ordering: inbox.ViaInbox}, kept: one, lost: processes(func() *handler.Message { return keyed("k1", "k") })},
		{name: "LostAfterABacklog", kept: one, sentAgo: 3 * time.Hour, lost: processes(func() *handler.Message {
			return &handler.Message{ID: "late", OccurredAt: time.Now().Add(-3 * time.Hour)}
		})},
		{name: "LostAfterAPurge", lost: one, kept: func(t *testing.T, w *witnessed) {
			t.Helper()
			one(t, w)
			w.ageRecords(t, "2 days")
			w.purge(t)
			one(t, w)
		}},

		{name: "Kept", kept: one},
		{name: "KeptWithoutID", kept: processes(func() *handler.Message { return &handler.Message{Payload: []byte("x")} })},
		{name: "KeptWithAlias", kept: processes(func() *handler.Message { return &handler.Message{ID: "a", AliasID: "b"} })},
		{name: "KeptInShadowMode", cfg: inbox.Config{Shadow: true}, kept: func(t *testing.T, w *witnessed) {
			t.Helper()
			w.process(t, message("a"), message("a"), &handler.Message{ID: "a", Payload: []byte("other")})
		}},
		{name: "Purged", kept: func(t *testing.T, w *witnessed) {
			t.Helper()
			one(t, w)
			w.ageRecords(t, "2 days")
			w.purge(t)
		}},
		{name: "DuplicatePurged", kept: func(t *testing.T, w *witnessed) {
			t.Helper()
			w.b.watch(t, w.Consumer(), inbox.Config{}).process(t, message("old"))
			w.ageRecords(t, "2 days")
			w.process(t, fresh(), message("old"))
			w.purge(t)
		}},
		{name: "Discarded", kept: func(t *testing.T, w *witnessed) {
			t.Helper()
			w.process(t, deadMessage())
			id := w.b.Count(t, `SELECT id FROM dead_letters WHERE consumer_id = consumer_id($1)`, w.Consumer())
			require.NoError(t, inbox.NewStore("").Discard(t.Context(), w.b.Pool, int64(id), "ann"))
		}},
		{name: "StoreTxRolledBack", kept: func(t *testing.T, w *witnessed) {
			t.Helper()
			one(t, w)
			tx, err := w.b.Pool.Begin(t.Context())
			require.NoError(t, err)
			_, err = w.StoreTx(t.Context(), tx, fresh())
			require.NoError(t, errors.Join(err, tx.Rollback(t.Context())))
		}},
	}
	for _, way := range []string{"ProcessBatch", "Store", "StoreAll"} {
		accept := func(t *testing.T, w *witnessed) {
			t.Helper()
			waysToAccept()[way](t, w.b, w.Inbox, fresh())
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
	consumers := make([]*witnessed, len(cases))
	for i, c := range cases {
		consumers[i] = b.watch(t, c.name, c.cfg)
		if c.kept != nil {
			c.kept(t, consumers[i])
		}
	}
	predecessor := b.watch(t, "Successor", inbox.Config{})
	predecessor.process(t, fresh())
	predecessor.ageRecords(t, "2 hours")
	running, queue := b.watch(t, "Running", inbox.Config{}), memory.NewQueue("payments")
	done := make(chan error, 1)
	go func() { done <- running.Run(t.Context(), memory.NewSource(queue)) }()
	t.Cleanup(func() { require.NoError(t, <-done) })
	require.NoError(t, errors.Join(queue.Publish(t.Context(), []*handler.Message{fresh()})...))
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
			consumers[i].requireNoLoss(t)
		}
	}
	successor := b.watch(t, "Successor", inbox.Config{})
	successor.process(t, fresh())
	require.NoError(t, errors.Join(queue.Publish(t.Context(), []*handler.Message{fresh()})...))
	testkit.Await(t, "the source's second message", func() bool { return running.Stats().Processed == 2 })
	last := time.Now()
	restart(func() { require.NoError(t, server.Restore(t.Context(), snapshot)) })

	for i, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			w := consumers[i]
			w.process(t, fresh(), fresh())
			if c.lost == nil {
				w.requireNoLoss(t)
				return
			}
			w.requireSpan(t, last.Add(-c.sentAgo), last)
			w.requireSpan(t, first, last)
			require.False(t, w.Stats().Paused)
		})
	}
	t.Run("SpanBeginsBeforeTheProcess", func(t *testing.T) {
		successor.process(t, fresh())
		span := successor.requireSpan(t, first.Add(-2*time.Hour), last)
		require.True(t, span.Since.After(first.Add(-3*time.Hour)), "the last surviving record bounds the span")
	})
	t.Run("IdleSourceUntilAccepted", func(t *testing.T) {
		testkit.Await(t, "the report", func() bool { return len(running.recorded(t)) > 0 })
		span := running.requireSpan(t, first, last)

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
	w := b.watch(t, "billing", inbox.Config{})
	failOver := func() {
		pair.Failover(t)
		b.Pool.Reset()
		w.process(t, fresh())
	}

	processAll(t, w.Inbox, distinctKeys(500)...)
	failOver()
	w.requireNoLoss(t)

	pair.RenewStandby(t)
	pair.Standby.Stop()
	b.Pool.Reset()
	first := time.Now()
	processAll(t, w.Inbox, fresh(), fresh())
	last := time.Now()
	failOver()
	w.requireSpan(t, first, last)
}
