package inbox_test

import (
	"context"
	"errors"
	"math"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/schema"
)

type queueFunc = func(context.Context, *pgx.Batch, *handler.Message) error

func queueEffect(_ context.Context, b *pgx.Batch, msg *handler.Message) error {
	b.Queue(`INSERT INTO effects (message_id) VALUES ($1)`, msg.ID)
	return nil
}

func queueSQL(sql string, args ...any) queueFunc {
	return func(_ context.Context, b *pgx.Batch, _ *handler.Message) error {
		b.Queue(sql, args...)
		return nil
	}
}

// queueCallback runs f as the callback of an update that finds no row.
func queueCallback(f queueFunc) queueFunc {
	return func(ctx context.Context, b *pgx.Batch, msg *handler.Message) error {
		b.Queue(`UPDATE balances SET amount = 1 WHERE id = 0`).Exec(func(pgconn.CommandTag) error { return f(ctx, b, msg) })
		return nil
	}
}

func queueFails(err error) queueFunc {
	return func(context.Context, *pgx.Batch, *handler.Message) error { return err }
}

// queuedCase is the special behaviour of m1, the second of three messages, and its result.
type queuedCase struct {
	// queue runs after m1 has queued its effect. around is middleware for m1 only.
	queue  queueFunc
	around func(ctx context.Context, tx pgx.Tx, next func(context.Context, pgx.Tx) error) error

	outcome           handler.Outcome
	effects, attempts int
	err               string
}

func (tt queuedCase) handler() handler.Func {
	h := handler.Queued(func(ctx context.Context, b *pgx.Batch, msg *handler.Message) error {
		// The callback fails a neighbour that gets the result of another statement.
		b.Queue(`INSERT INTO effects (message_id) VALUES ($1) RETURNING message_id`, msg.ID).QueryRow(func(row pgx.Row) error {
			var id string
			if err := row.Scan(&id); err != nil || id == msg.ID {
				return err
			}
			return errors.New("foreign result")
		})
		if msg.ID != "m1" || tt.queue == nil {
			return nil
		}
		return tt.queue(ctx, b, msg)
	})
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.ID != "m1" || tt.around == nil {
			return h(ctx, tx, msg)
		}
		return tt.around(ctx, tx, func(ctx context.Context, tx pgx.Tx) error { return h(ctx, tx, msg) })
	}
}

// run expects the same result with and without a batch, and one effect of each neighbour.
func (tt queuedCase) run(t *testing.T, mode string) {
	t.Helper()
	b := setup(t)
	pool := inboxkit.PoolThrough(t, b.URL, "&default_query_exec_mode="+mode)
	for _, maxBatch := range []int{1, 10} {
		consumer := "batch" + strconv.Itoa(maxBatch)
		b.Exec(t, `DELETE FROM effects`)
		in := b.InboxOn(t, pool, consumer, tt.handler(), inbox.Config{MaxBatch: maxBatch, Workers: 1, Retry: inbox.Retry{Attempts: 2}})

		outcomes := processAll(t, in, distinctKeys(3)...)

		require.Equal(t, []handler.Outcome{handler.Processed, tt.outcome, handler.Processed}, outcomes, consumer)
		require.Equal(t, []int{1, tt.effects, 1}, []int{b.Effects(t, "m0"), b.Effects(t, "m1"), b.Effects(t, "m2")}, consumer)
		require.EqualValues(t, tt.attempts, in.Stats().FailedAttempts, consumer)
		require.Equal(t, maxBatch > 1, in.Stats().Batches > 0, consumer)
	}
	for _, letter := range b.Letters(t) {
		require.Contains(t, letter.Errors[0], tt.err, letter.Consumer)
	}
}

func runQueuedCases(t *testing.T, mode string, tests map[string]queuedCase) {
	t.Helper()
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			tt.run(t, mode)
		})
	}
}

func TestQueued_SameResultsAsSingleRuns(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	refused := errors.New("refused")
	retried := func(queue queueFunc, err string) queuedCase {
		return queuedCase{queue: queue, outcome: handler.Dead, attempts: 2, err: err}
	}
	skip := func(ctx context.Context, _ *pgx.Batch, msg *handler.Message) error {
		return handler.Skip(ctx, nil, msg)
	}
	panics := func(context.Context, *pgx.Batch, *handler.Message) error { panic("bug") }
	event := func(ctx context.Context, b *pgx.Batch, _ *handler.Message) error {
		return outbox.NewWriter(schema.Default).Queue(ctx, b, outbox.Event{AggregateType: "order", AggregateID: "1", Type: "OrderPaid"})
	}
	runQueuedCases(t, "cache_statement", map[string]queuedCase{
		"Fails":               retried(queueFails(refused), "refused"),
		"ViolatesConstraint":  retried(queueSQL(`INSERT INTO balances VALUES (1, 0)`), "balances_pkey"),
		"BadSyntax":           retried(queueSQL(`UPDAT balances`), "syntax error"),
		"UnencodableArgument": retried(queueSQL(`SELECT $1::int`, struct{}{}), "encode"),
		"Commits":             retried(queueSQL(`COMMIT`), "statement 2 is COMMIT"),
		"RollsBack":           retried(queueSQL(`rollback`), "statement 2 is ROLLBACK"),
		"CallbackFails":       retried(queueCallback(queueFails(refused)), "refused"),
		"CallbackPanics":      retried(queueCallback(panics), "bug"),
		"CallbackQueues":      retried(queueCallback(queueEffect), "a callback must not queue"),
		"CallbackQueuesEvent": retried(queueCallback(event), "a callback must not queue"),
		"CallbackPermanent":   {queue: queueCallback(queueFails(handler.Permanent(refused))), outcome: handler.Dead, attempts: 1, err: "refused"},
		"CallbackSkips":       {queue: queueCallback(skip), outcome: handler.Skipped, effects: 1},
		"Skips":               {queue: skip, outcome: handler.Skipped, effects: 1},
	})
}

// A callback read too little or too much. The next message's callback then got a foreign result, or did not run.
func TestQueued_CallbackGetsOnlyItsOwnResult(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const oneRow, noRow = `SELECT 1`, `SELECT 1 WHERE false`
	raw := func(f func(pgx.BatchResults) error) func(*pgx.QueuedQuery) {
		return func(q *pgx.QueuedQuery) { q.Fn = f }
	}
	omitsScan := func(q *pgx.QueuedQuery) { q.QueryRow(func(pgx.Row) error { return nil }) }
	omitsNext := func(q *pgx.QueuedQuery) { q.Query(func(pgx.Rows) error { return nil }) }
	leavesRowsOpen := raw(func(results pgx.BatchResults) error {
		_, err := results.Query() //nolint:sqlclosecheck // this is the mistake
		return err
	})
	readsTwo := raw(func(results pgx.BatchResults) error {
		_, _ = results.Exec()
		_, err := results.Exec()
		return err
	})
	readsNothing := func(q *pgx.QueuedQuery) {
		q.Fn = func(pgx.BatchResults) error {
			q.Fn = func(pgx.BatchResults) error { return errors.New("called again") } // pgx would repeat it for ever
			return nil
		}
	}
	tests := map[string]struct {
		sql      string
		callback func(*pgx.QueuedQuery)
		outcome  handler.Outcome
	}{
		"OmitsScan":          {oneRow, omitsScan, handler.Processed},
		"OmitsScanOfNoRow":   {noRow, omitsScan, handler.Processed},
		"OmitsScanOfFailure": {`SELECT 1 / (3 - n) FROM generate_series(1, 3) AS n`, omitsScan, handler.Dead},
		"OmitsNext":          {oneRow, omitsNext, handler.Processed},
		"LeavesRowsOpen":     {noRow, leavesRowsOpen, handler.Processed},
		"ReadsNothing":       {oneRow, readsNothing, handler.Processed},
		"ReadsTwo":           {oneRow, readsTwo, handler.Dead},
	}
	h := handler.Queued(func(ctx context.Context, b *pgx.Batch, msg *handler.Message) error {
		if tt, isCareless := tests[msg.Type]; isCareless {
			tt.callback(b.Queue(tt.sql))
			return nil
		}
		b.Queue(`SELECT generate_series(1, 7)`).Exec(func(tag pgconn.CommandTag) error {
			if tag.RowsAffected() == 7 { // the outcome shows that this callback got its own result
				return handler.Skip(ctx, nil, msg)
			}
			return nil
		})
		return nil
	})
	for _, mode := range []string{"cache_statement", "exec", "simple_protocol"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			pool := inboxkit.PoolThrough(t, b.URL, "&default_query_exec_mode="+mode)
			got, want := map[string][]handler.Outcome{}, map[string][]handler.Outcome{}
			for name, tt := range tests {
				msgs := distinctKeys(2)
				msgs[0].Type = name
				in := b.InboxOn(t, pool, name, h, inbox.Config{MaxBatch: 10, Workers: 1, Retry: inbox.Retry{Attempts: 1}})

				got[name], want[name] = processAll(t, in, msgs...), []handler.Outcome{tt.outcome, handler.Skipped}
			}

			require.Equal(t, want, got)
		})
	}
}

// The simple protocol sends all statements as one text, and accepts several in each part of it.
func TestQueued_SeveralStatementsInOneText(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	runQueuedCases(t, "simple_protocol", map[string]queuedCase{
		"TwoResults": {queue: queueSQL(`SELECT 'a'; SELECT 'b'`), outcome: handler.Processed, effects: 1},
		"RollsBack":  {queue: queueSQL(`SELECT 1; ROLLBACK`), outcome: handler.Dead, attempts: 1},
	})
}

func TestQueued_Middleware(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	type next = func(context.Context, pgx.Tx) error
	expectEffects := func(ctx context.Context, tx pgx.Tx, want int) error {
		_, err := tx.Exec(ctx, `SELECT 1 / (count(*) = $1)::int FROM effects WHERE message_id = 'm1'`, want)
		return err
	}
	swallow := func(ctx context.Context, tx pgx.Tx, next next) error {
		_ = next(ctx, tx)
		return nil
	}
	swallowInSavepoint := func(ctx context.Context, tx pgx.Tx, next next) error {
		_ = pgx.BeginFunc(ctx, tx, func(tx pgx.Tx) error { return next(ctx, tx) })
		return nil
	}
	before := func(ctx context.Context, tx pgx.Tx, next next) error {
		return errors.Join(expectEffects(ctx, tx, 0), next(ctx, tx))
	}
	after := func(ctx context.Context, tx pgx.Tx, next next) error {
		return errors.Join(next(ctx, tx), expectEffects(ctx, tx, 1))
	}
	twice := func(ctx context.Context, tx pgx.Tx, next next) error {
		return errors.Join(next(ctx, tx), next(ctx, tx))
	}
	withoutCause := func(ctx context.Context, tx pgx.Tx, next next) error {
		return next(handler.WithCause(ctx, nil), tx)
	}
	timeout := func(limit time.Duration) func(context.Context, pgx.Tx, next) error {
		return func(ctx context.Context, tx pgx.Tx, next next) error {
			return handler.Timeout(limit)(func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error { return next(ctx, tx) })(ctx, tx, nil)
		}
	}
	fails, violates := queueFails(errors.New("refused")), queueSQL(`INSERT INTO balances VALUES (1, 0)`)
	runQueuedCases(t, "cache_statement", map[string]queuedCase{
		"UsesTxBefore":        {around: before, outcome: handler.Processed, effects: 1},
		"UsesTxAfter":         {around: after, outcome: handler.Processed, effects: 1},
		"CallsNextTwice":      {around: twice, outcome: handler.Processed, effects: 2},
		"RemovesCause":        {around: withoutCause, outcome: handler.Processed, effects: 1},
		"SwallowsError":       {around: swallow, queue: fails, outcome: handler.Processed},
		"SwallowsCallback":    {around: swallow, queue: queueCallback(fails), outcome: handler.Processed, effects: 1},
		"SwallowsViolation":   {around: swallow, queue: violates, outcome: handler.Dead, attempts: 2, err: "a statement in it failed"},
		"SwallowsUnsent":      {around: swallow, queue: queueSQL(`SELECT $1::int`, struct{}{}), outcome: handler.Dead, attempts: 2, err: "transaction cannot commit"},
		"SwallowsInSavepoint": {around: swallowInSavepoint, queue: violates, outcome: handler.Processed},
		"TimeoutHolds":        {around: timeout(time.Hour), outcome: handler.Processed, effects: 1},
		"TimeoutExpires":      {around: timeout(50 * time.Millisecond), queue: queueSQL(`SELECT pg_sleep(0.2)`), outcome: handler.Dead, attempts: 2, err: "handler.Timeout limit exceeded"},
	})
}

// The routes of a Mux and their events share one round trip. An empty queue needs none.
func TestQueued_OneRoundTrip(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	pool, trips := b.countingPool(t)
	writer := outbox.NewWriter(b.Schema)
	h := handler.Mux(map[string]handler.Func{
		"0": handler.Queued(queueEffect),
		"1": handler.Queued(func(ctx context.Context, batch *pgx.Batch, msg *handler.Message) error {
			event := outbox.Event{AggregateType: "order", AggregateID: msg.ID, Type: "OrderPaid"}
			outbox.QueueLock(batch, b.Schema, msg.ID) // tests share the advisory locks of their database
			return errors.Join(writer.Queue(ctx, batch, event), writer.Queue(ctx, batch, event, event))
		}),
	}, handler.Queued(queueFails(nil)))
	// The least count is taken, because the first rounds also register the consumer and prepare
	// statements. An inbox is replaced if a slow machine has undone its batch, which halves the next.
	tripsOf := func(types ...string) int64 {
		var in *inbox.Inbox
		least := int64(math.MaxInt64)
		for range 6 {
			if in == nil || in.Stats().BatchesUndone > 0 {
				in = b.InboxOn(t, pool, "shipping", h, inbox.Config{MaxBatch: 10, Workers: 1})
			}
			msgs := distinctKeys(len(types))
			for i, msg := range msgs {
				msg.ID, msg.Type = outbox.NewID(), types[i]
			}
			before := trips.Load()
			processAll(t, in, msgs...)
			least = min(least, trips.Load()-before)
		}
		return least
	}

	require.EqualValues(t, 2, tripsOf("empty"), "the claim and the commit")
	require.EqualValues(t, 3, tripsOf("1"))
	require.EqualValues(t, 2, tripsOf("empty", "empty"))
	require.EqualValues(t, 3, tripsOf("0", "1", "empty", "0", "1", "0"))
}

// Each event has its own message as its cause. An undone batch leaves no event and no callback.
func TestQueued_Events(t *testing.T) {
	t.Parallel()

	b, msgs := setup(t), distinctKeys(6)
	for _, msg := range msgs {
		msg.CorrelationID = "flow-" + msg.ID
	}
	var woken, calledBack atomic.Int64
	writer := outbox.NewWriter(b.Schema).AfterCommit(func() { woken.Add(1) })
	in := b.Inbox(t, handler.Queued(func(ctx context.Context, batch *pgx.Batch, msg *handler.Message) error {
		event := func(kind string) outbox.Event {
			return outbox.Event{AggregateType: "order", AggregateID: msg.ID, Type: kind}
		}
		err := errors.Join(writer.Queue(ctx, batch, event("a")), writer.Queue(ctx, batch, event("b"), event("c")))
		batch.Queue(`SELECT 1`).Exec(func(pgconn.CommandTag) error {
			handler.CauseFrom(ctx).AfterCommit(func() { calledBack.Add(1) })
			if msg.ID == "m5" {
				return handler.Permanent(errors.New("refused"))
			}
			return nil
		})
		return err
	}), inbox.Config{MaxBatch: 10, Workers: 1})

	processAll(t, in, msgs[:3]...)
	processAll(t, in, msgs[3:]...)

	require.Equal(t, []int64{10, 5}, []int64{woken.Load(), calledBack.Load()})
	require.Equal(t, 15, b.Count(t, `SELECT count(*) FROM outbox WHERE causation_id = aggregateid AND correlation_id = 'flow-' || aggregateid`))
	require.Equal(t, 5, b.Count(t, `SELECT count(*) FROM (SELECT FROM outbox GROUP BY aggregateid HAVING string_agg(type, '' ORDER BY seq) = 'abc') AS ordered`))
}

func TestQueued_QueryModesAndDuplicates(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, mode := range []string{"cache_statement", "cache_describe", "describe_exec", "exec", "simple_protocol"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()

			if mode != "exec" {
				services.Long(t)
			}
			b, msgs := setup(t), distinctKeys(4)
			url := b.URL
			if mode != "describe_exec" { // pgx does not support it behind a pooler
				url = b.PgBouncerFor(t, mode)
			}
			h := handler.Queued(func(ctx context.Context, batch *pgx.Batch, msg *handler.Message) error {
				event := outbox.Event{AggregateType: "order", AggregateID: msg.ID, Type: "OrderPaid", Payload: msg.Payload}
				writer := outbox.NewWriter(b.Schema)
				outbox.QueueLock(batch, b.Schema, msg.ID)
				return errors.Join(writer.Queue(ctx, batch, event), writer.Queue(ctx, batch, event, event))
			})
			in := b.InboxOn(t, inboxkit.PoolThrough(t, url, "&default_query_exec_mode="+mode), "shipping", h, inbox.Config{MaxBatch: 100})
			processAll(t, in, msgs[1])

			outcomes := processAll(t, in, append(msgs, msgs[0])...)

			require.Equal(t, []handler.Outcome{handler.Processed, handler.Duplicate, handler.Processed, handler.Processed, handler.Duplicate}, outcomes)
			require.Equal(t, 12, b.Count(t, `SELECT count(*) FROM outbox`))
			require.Zero(t, in.Stats().BatchesUndone)
		})
	}
}

// Versions of one entity have different keys, so they share a batch. The statements of the
// older version must not be sent after the plain handler of the newer one has written.
func TestQueued_VersionGuard(t *testing.T) {
	t.Parallel()

	tests := map[string]struct {
		entity  func(*handler.Message) []byte
		last    handler.Outcome
		balance int
	}{
		"ByEntity": {entity: func(*handler.Message) []byte { return []byte("account") }, last: handler.Superseded, balance: 3},
		"ByKey":    {last: handler.Processed, balance: 2},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			const write = `UPDATE balances SET amount = $1`
			b, msgs := setup(t), distinctKeys(3)
			msgs[0].Version, msgs[1].Version, msgs[2].Version, msgs[1].Type = 1, 3, 2, "plain"
			guard := dedup.NewStore(b.Schema).VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind, Entity: tt.entity})
			plain := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				_, err := tx.Exec(ctx, write, msg.Version)
				return err
			}
			queued := handler.Queued(func(_ context.Context, b *pgx.Batch, msg *handler.Message) error {
				b.Queue(write, msg.Version)
				return nil
			})
			in := b.Inbox(t, guard(handler.Mux(map[string]handler.Func{"plain": plain}, queued)), inbox.Config{MaxBatch: 10, Workers: 1})

			require.Equal(t, []handler.Outcome{handler.Processed, handler.Processed, tt.last}, processAll(t, in, msgs...))
			require.Equal(t, tt.balance, b.Count(t, `SELECT amount FROM balances`))
			require.Zero(t, in.Stats().BatchesUndone)
		})
	}
}

// One route finds its entity in the key, and another one elsewhere. The postponed write of
// the older version replaced the newer one, which had been written at once.
func TestQueued_VersionGuardsOfTwoRoutes(t *testing.T) {
	t.Parallel()

	const write = `UPDATE balances SET amount = $1`
	routes := map[string]handler.Func{
		"Queued": handler.Queued(func(_ context.Context, b *pgx.Batch, msg *handler.Message) error {
			b.Queue(write, msg.Version)
			return nil
		}),
		"SetBased": handler.Batch(func(ctx context.Context, tx pgx.Tx, msgs []*handler.Message) error {
			_, err := tx.Exec(ctx, write, msgs[0].Version)
			return err
		}),
	}
	for name, h := range routes {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b, older, newer := setup(t), keyed("older", "account"), keyed("newer", "customer")
			older.Version, newer.Version, newer.Type = 1, 2, "correction"
			store := dedup.NewStore(b.Schema)
			byKey := store.VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind})
			byEntity := store.VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind, Entity: func(*handler.Message) []byte { return []byte("account") }})
			in := b.Inbox(t, handler.Mux(map[string]handler.Func{"correction": byEntity(h)}, byKey(h)), inbox.Config{MaxBatch: 10, Workers: 1})

			processAll(t, in, older, newer)

			require.Equal(t, 2, b.Count(t, `SELECT amount FROM balances`))
		})
	}
}

// The plain handler reads the row and then writes it, which must lose no postponed update.
func TestQueued_BesideOtherKinds(t *testing.T) {
	t.Parallel()

	b, msgs := setup(t), distinctKeys(6)
	for i, msg := range msgs {
		msg.Type = []string{"queued", "set", "plain"}[i%3]
	}
	in := b.Inbox(t, handler.Mux(map[string]handler.Func{
		"queued": handler.Queued(queueSQL(`UPDATE balances SET amount = amount + 1`)),
		"set": handler.Batch(func(ctx context.Context, tx pgx.Tx, msgs []*handler.Message) error {
			_, err := tx.Exec(ctx, `UPDATE balances SET amount = amount + $1`, 10*len(msgs))
			return err
		}),
		"plain": func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
			var amount int
			if err := tx.QueryRow(ctx, `SELECT amount FROM balances FOR UPDATE`).Scan(&amount); err != nil {
				return err
			}
			_, err := tx.Exec(ctx, `UPDATE balances SET amount = $1`, amount+100)
			return err
		},
	}, nil), inbox.Config{MaxBatch: 10, Workers: 1})

	processAll(t, in, msgs...)

	require.Equal(t, 222, b.Count(t, `SELECT amount FROM balances`))
	require.Equal(t, inbox.Stats{Processed: 6, Batches: 1, Batched: 6}, in.Stats())
}

// A failed message keeps the later ones of its key behind it, also if its callback failed in a batch.
func TestQueued_StoredAndStrict(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.Exec(t, `ALTER TABLE effects ADD n serial`)
	var failures atomic.Int64
	in := b.Inbox(t, handler.Queued(func(ctx context.Context, batch *pgx.Batch, msg *handler.Message) error {
		return errors.Join(queueEffect(ctx, batch, msg), queueCallback(func(context.Context, *pgx.Batch, *handler.Message) error {
			if msg.ID == "a0" && failures.Add(1) <= 2 {
				return errors.New("not yet")
			}
			return nil
		})(ctx, batch, msg))
	}), inbox.Config{MaxBatch: 10, Workers: 1, Ordering: inbox.Strict, Retry: inbox.Retry{Attempts: 5, Delay: time.Millisecond, MaxDelay: time.Millisecond}})
	var msgs []*handler.Message
	for _, n := range []string{"0", "1", "2"} {
		msgs = append(msgs, keyed("a"+n, "a"), keyed("b"+n, "b"), keyed("c"+n, "c"))
	}
	_, err := in.StoreAll(t.Context(), msgs)
	require.NoError(t, err)

	works(t, in)

	testkit.AwaitCount(t, "stored messages", 0, func() int { return b.InboxRows(t) })
	require.Equal(t, 3, b.Count(t, `SELECT count(*) FROM (SELECT FROM effects GROUP BY left(message_id, 1)
		HAVING string_agg(right(message_id, 1), '' ORDER BY n) = '012') AS ordered`))
}

// The function runs in its message's own step. Only the sending is a step of the batch.
func TestQueued_Tracer(t *testing.T) {
	t.Parallel()

	b, steps := setup(t), &stepLog{}
	in := b.Inbox(t, handler.Queued(queueEffect), inbox.Config{Tracer: steps, Workers: 1, MaxBatch: 10})

	processAll(t, in, keyed("a", "a"), keyed("b", "b"))

	require.Subset(t, steps.ended, []string{
		"a /call/handle causes=1 outcome=0 <nil>",
		"b /call/handle causes=1 outcome=0 <nil>",
		"a /call/batch causes=2 outcome=0 <nil>",
	})
}
