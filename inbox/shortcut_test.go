package inbox_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testhook"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// expectingDuplicates makes the inbox read before each claim.
func expectingDuplicates(in *inbox.Inbox) *inbox.Inbox {
	testhook.Of(in).ExpectDuplicates()
	return in
}

func shortcuts(in *inbox.Inbox) int { return int(testhook.Of(in).Shortcuts()) }

// Two consumers get the same messages, and only one reads before it claims. A user cannot tell them apart.
func TestShortcut_SameResults(t *testing.T) {
	t.Parallel()

	type messages = []*handler.Message
	plain, other := keyed("evt_1", "k"), &handler.Message{ID: "evt_1", Key: []byte("k"), Payload: []byte("other")}
	aliased := &handler.Message{ID: "evt_1", AliasID: "evt_0", Payload: []byte("evt_1")}
	variant := func(name, payload string) *handler.Message {
		return &handler.Message{ID: "evt_1", Variant: name, Payload: []byte(payload)}
	}
	returning := func(err error) handler.Func {
		return func(context.Context, pgx.Tx, *handler.Message) error { return err }
	}
	byKey := func(msg *handler.Message) (string, error) { return string(msg.Key), nil }
	setTimer := func(t *testing.T, b *testBundle, consumer string) {
		t.Helper()
		require.NoError(t, pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error {
			return inbox.NewTimers(b.Schema, consumer).Set(t.Context(), tx, inbox.Timer{ID: "evt_1", After: time.Hour, Payload: []byte("evt_1")})
		}))
	}
	purge := func(t *testing.T, b *testBundle, consumer string) {
		t.Helper()
		b.Exec(t, `UPDATE consumers SET purged_before = now() - interval '14 days' WHERE name = $1`, consumer)
	}
	tests := []struct {
		name          string
		cfg           inbox.Config
		h             handler.Func // nil means effect
		first         messages
		between       func(t *testing.T, b *testBundle, consumer string)
		again         messages
		wantShortcuts int
	}{
		{name: "Duplicate", first: messages{plain}, again: messages{plain, asRedelivery(plain)}, wantShortcuts: 2},
		{name: "New", first: messages{plain}, again: messages{message("evt_2"), asRedelivery(message("evt_3"))}},
		{name: "Mismatch", first: messages{plain}, again: messages{other, asRedelivery(other)}},
		{name: "SkippedMismatch", cfg: inbox.Config{Mismatch: inbox.MismatchSkip}, first: messages{plain}, again: messages{other}},
		{name: "Variants", first: messages{variant("v1", "a")}, again: messages{variant("v2", "b"), variant("v1", "b")}, wantShortcuts: 1},
		{name: "Strict", cfg: inbox.Config{Ordering: inbox.Strict}, first: messages{plain}, again: messages{plain}, wantShortcuts: 1},
		{name: "ViaInbox", cfg: inbox.Config{Ordering: inbox.ViaInbox}, first: messages{message("evt_1")}, again: messages{message("evt_1")}, between: settleRecords},
		{name: "OwnID", cfg: inbox.Config{ID: byKey}, first: messages{keyed("k", "j"), plain}, again: messages{plain, keyed("j", "i")}, wantShortcuts: 1},
		{name: "WithAlias", first: messages{aliased}, again: messages{aliased}, wantShortcuts: 1},
		{name: "OwnerOfAnAlias", first: messages{aliased}, again: messages{{ID: "evt_0", Payload: aliased.Payload}}},
		{name: "DashedEvent", first: messages{eventAt(1, "ce-", "7")}, again: messages{eventAt(1, "ce-", "7"), eventAt(2, "ce-", "7")}, wantShortcuts: 2},
		{name: "AtARecordedPosition", first: messages{recordAt(1)}, again: messages{eventAt(1, "ce-", "7"), recordAt(1)}, wantShortcuts: 1},
		{name: "RepeatedHeader", first: messages{eventAt(1, "ce_", "7", "8")}, again: messages{eventAt(2, "ce_", "7", "9"), eventAt(1, "ce_", "7", "8")}, wantShortcuts: 1},
		{name: "WithoutID", first: messages{message("")}, between: settleRecords, again: messages{asRedelivery(message(""))}},
		{name: "Shadow", cfg: inbox.Config{Shadow: true}, first: messages{plain}, again: messages{plain, asRedelivery(plain), other}},
		{name: "TooOld", first: messages{inboxkit.Old("evt_1", 20*day)}, between: purge, again: messages{inboxkit.Old("evt_1", 20*day), inboxkit.Old("evt_2", 20*day)}, wantShortcuts: 1},
		{name: "Stored", cfg: inbox.Config{Retry: retries}, h: returning(handler.RetryAfter(time.Hour, errors.New("no stock"))), first: messages{plain}, again: messages{plain}},
		{name: "Dead", h: refuse, first: messages{plain}, again: messages{plain}},
		{name: "Scheduled", first: messages{message("evt_0")}, between: setTimer, again: messages{{ID: "evt_1", Payload: []byte("evt_1")}}},
		{name: "Prepared", h: new(invoicer).route(), first: messages{billed("evt_1", 1)}, again: messages{billed("evt_1", 1), billed("evt_2", 1)}, wantShortcuts: 1},
	}
	b := setup(t)
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) { // in turn, because they share the tables
			if tt.h == nil {
				tt.h = effect
			}
			play := func(consumer string, reads bool) (seen []string, in *inbox.Inbox) {
				b.Exec(t, `DELETE FROM effects`)
				events, cfg := &recorder{}, tt.cfg
				cfg.Observer, cfg.Activity = events, inbox.ActivityOff
				in = b.InboxOn(t, b.Pool, consumer, tt.h, cfg)
				if reads {
					expectingDuplicates(in)
				}
				for i, msg := range slices.Concat(tt.first, tt.again) {
					if i == len(tt.first) && tt.between != nil {
						tt.between(t, b, consumer)
					}
					outcome, err := in.Process(t.Context(), msg)
					require.NoError(t, err)
					seen = append(seen, outcome.String())
				}
				for _, e := range events.Events {
					seen = append(seen, fmt.Sprint(e.Kind, e.Message.ID, e.Attempt, e.Outcome, e.Reason))
				}
				return append(seen, fmt.Sprintf("%d effects, %+v", b.Count(t, `SELECT count(*) FROM effects`), in.Stats())), in
			}

			want, claiming := play("claims"+tt.name, false)
			got, reading := play("reads"+tt.name, true)

			require.Equal(t, want, got, "PROMISE BROKEN")
			require.Zero(t, shortcuts(claiming))
			require.Equal(t, tt.wantShortcuts, shortcuts(reading))
		})
	}
}

// settleRecords marks the consumer's records as processed, so that a read finds them.
func settleRecords(t *testing.T, b *testBundle, consumer string) {
	t.Helper()
	b.Exec(t, `UPDATE processed_messages SET outcome = 1 WHERE consumer_id = consumer_id($1)`, consumer)
}

// The shortcut begins and ends by itself. Before and after it, a new message pays for no read.
func TestShortcut_FollowsTheDuplicates(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	pool, trips := b.countingPool(t)
	in := b.InboxOn(t, pool, "shipping", effect, inbox.Config{Activity: inbox.ActivityOff})
	tripsOfLast := func(want handler.Outcome, msgs []*handler.Message) int64 {
		for _, msg := range msgs {
			trips.Store(0)
			requireOutcome(t, in, msg, want)
		}
		return trips.Load()
	}
	msgs := distinctKeys(70)

	require.EqualValues(t, 3, tripsOfLast(handler.Processed, msgs[:30]))
	require.EqualValues(t, 2, tripsOfLast(handler.Duplicate, msgs[:10]), "a few duplicates")
	require.EqualValues(t, 1, tripsOfLast(handler.Duplicate, msgs[:30]), "many duplicates")
	require.EqualValues(t, 1, tripsOfLast(handler.Duplicate, []*handler.Message{asRedelivery(msgs[0])}))
	require.EqualValues(t, 1+3, tripsOfLast(handler.Processed, msgs[30:31]), "the first new message")
	require.EqualValues(t, 3, tripsOfLast(handler.Processed, msgs[31:]))
}

// Waiting messages share reads of 100 ids, also in one key, in batches, and without prepared statements.
func TestShortcut_OneReadForMany(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const n = 250
	b, msgs := setup(t), distinctKeys(n)
	processAll(t, b.Inbox(t, effect, inbox.Config{MaxBatch: 100, Workers: 1}), msgs...)
	oneKey := make([]*handler.Message, n)
	for i, msg := range msgs {
		oneKey[i] = keyed(msg.ID, "k")
	}
	tests := []struct {
		name     string
		maxBatch int
		mode     pgx.QueryExecMode
		msgs     []*handler.Message
	}{
		{name: "Single", maxBatch: 1, mode: pgx.QueryExecModeCacheStatement, msgs: msgs},
		{name: "OneKey", maxBatch: 1, mode: pgx.QueryExecModeCacheStatement, msgs: oneKey},
		{name: "Batches", maxBatch: 10, mode: pgx.QueryExecModeCacheStatement, msgs: msgs},
		{name: "Exec", maxBatch: 1, mode: pgx.QueryExecModeExec, msgs: msgs},
		{name: "SimpleProtocol", maxBatch: 1, mode: pgx.QueryExecModeSimpleProtocol, msgs: msgs},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			config, wire := b.watchedConfig(t, 1)
			trips := &wire.Trips
			config.ConnConfig.DefaultQueryExecMode = tt.mode
			pool, err := pgxpool.NewWithConfig(t.Context(), config)
			require.NoError(t, err)
			t.Cleanup(pool.Close)
			in := expectingDuplicates(b.InboxOn(t, pool, "shipping", effect, inbox.Config{MaxBatch: tt.maxBatch, Activity: inbox.ActivityOff}))
			requireOutcome(t, in, msgs[0], handler.Duplicate) // prepares the statement

			trips.Store(0)
			outcomes := processAll(t, in, tt.msgs...)

			require.Equal(t, slices.Repeat([]handler.Outcome{handler.Duplicate}, n), outcomes)
			require.EqualValues(t, 3, trips.Load())
		})
	}
}

// Behind PgBouncer, each read may run in another session.
func TestShortcut_PgBouncer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, mode := range []string{"cache_statement", "exec"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()

			b, msgs := setup(t), distinctKeys(30)
			pool := inboxkit.PoolThrough(t, b.PgBouncerFor(t, mode), "&default_query_exec_mode="+mode)
			in := expectingDuplicates(b.InboxOn(t, pool, "shipping", effect, inbox.Config{}))
			processAll(t, in, msgs[:20]...)

			processAll(t, in, msgs...)

			require.Equal(t, 20, shortcuts(in))
			require.Equal(t, 30, b.Count(t, `SELECT count(*) FROM effects`))
		})
	}
}

// backlogBundle is a source whose deliveries wait behind a running handler of their key.
type backlogBundle struct {
	*testBundle
	in      *inbox.Inbox
	source  *inboxkit.Scripted
	run     *inboxkit.Started
	reads   atomic.Int64 // reads counts the shared reads of records.
	release func()
}

// setupBacklog handles the messages, and then blocks the key "k" of a run that expects duplicates.
func setupBacklog(t *testing.T, handled ...*handler.Message) *backlogBundle {
	t.Helper()
	b := &backlogBundle{testBundle: setup(t), source: newScripted()}
	processAll(t, b.Inbox(t, effect, inbox.Config{}), handled...)
	config, err := pgxpool.ParseConfig(b.URL)
	require.NoError(t, err)
	config.ConnConfig.Tracer = pgtest.Tracer{AfterBatchQuery: func(s pgtest.Statement) {
		if strings.Contains(s.SQL, "WITH ORDINALITY") && strings.Contains(s.SQL, "transaction_read_only") {
			b.reads.Add(1)
		}
	}}
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	h := &inboxkit.Blocking{Release: make(chan struct{})}
	b.in, b.release = expectingDuplicates(b.Pausable(t, pool, h.Handle, inbox.Config{})), func() { close(h.Release) }
	b.run = start(t, b.in, b.source)
	t.Cleanup(func() { require.NoError(t, b.run.Wait(t)) })
	b.deliver(t, keyed("blocks", "k"))
	testkit.Await(t, "the handler", func() bool { return h.Running.Load() == 1 })
	return b
}

func (b *backlogBundle) deliver(t *testing.T, msgs ...*handler.Message) {
	t.Helper()
	for _, msg := range msgs {
		require.NoError(t, b.run.Sink.Deliver(t.Context(), b.source.Delivery(msg, nil)))
	}
}

func (b *backlogBundle) awaitSettled(t *testing.T, id string) {
	t.Helper()
	testkit.Await(t, "the acknowledgement of "+id, func() bool { return b.source.Answer(id) == "settled" })
}

// One read serves a source's backlog. The new message in it takes the claim, and so does
// its copy, which had no record at the time of the read.
func TestShortcut_Backlog(t *testing.T) {
	t.Parallel()

	handled := []*handler.Message{keyed("evt_1", "k"), keyed("evt_2", "k"), keyed("evt_3", "k")}
	b := setupBacklog(t, handled...)
	b.reads.Store(0)
	b.deliver(t, handled[0], keyed("new", "k"), handled[1], keyed("new", "k"), asRedelivery(handled[2]))

	b.release()

	b.awaitSettled(t, "evt_3")
	require.EqualValues(t, 1, b.reads.Load())
	require.Equal(t, 3, shortcuts(b.in))
	require.EqualValues(t, 4, b.in.Stats().Duplicates)
	require.Equal(t, 3+2, b.Count(t, `SELECT count(*) FROM effects`))
}

// A message waits for long after its read, and a restore removes its record meanwhile. It must run again.
func TestShortcut_OldReadProvesNothing(t *testing.T) {
	t.Parallel()

	waits, reads := keyed("evt_1", "k"), keyed("evt_2", "other")
	b := setupBacklog(t, waits, reads)
	b.deliver(t, waits, reads)
	b.awaitSettled(t, "evt_2")
	require.Equal(t, 1, shortcuts(b.in))
	b.Exec(t, `DELETE FROM processed_messages; DELETE FROM effects WHERE message_id = 'evt_1'`)
	inbox.TrustReadFor(b.in, 0)

	b.release()

	b.awaitSettled(t, "evt_1")
	require.Equal(t, 1, b.Effects(t, "evt_1"), "PROMISE BROKEN")
}

// A pause holds a duplicate too, although a read has found its record.
func TestShortcut_Pause(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	waits, reads := keyed("evt_1", "k"), keyed("evt_2", "other")
	b := setupBacklog(t, waits, reads)
	b.deliver(t, waits, reads)
	b.awaitSettled(t, "evt_2")

	b.Pause(t)
	inboxkit.AwaitPausedBy(t, b.in, "operator")
	b.release()

	inboxkit.AwaitHeld(t, b.in, 1)
	_, err := b.in.Process(t.Context(), reads)
	require.ErrorIs(t, err, inbox.ErrOutage)
	require.Equal(t, 1, shortcuts(b.in))
	b.Resume(t)
	b.awaitSettled(t, "evt_1")
	require.Equal(t, 2, shortcuts(b.in))
}

// A record may be the claim that a handler has committed itself. Its message must become a dead letter.
func TestShortcut_HandlerCommitted(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	in := expectingDuplicates(b.Inbox(t, thenRuns(`CLOSE ALL; ALTER TABLE processed_messages RENAME TO hidden; COMMIT`), inbox.Config{MaxBatch: 10}))
	_, err := in.ProcessBatch(t.Context(), distinctKeys(2))
	require.ErrorIs(t, err, inbox.ErrOutage)
	b.Exec(t, `ALTER TABLE hidden RENAME TO processed_messages`)

	require.Equal(t, []handler.Outcome{handler.Dead, handler.Dead}, processAll(t, in, distinctKeys(2)...))
}

// A former primary, or another server than the one of a Kafka assignment, is left to the claim.
func TestShortcut_WrongServer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	requireOutcome(t, b.Inbox(t, effect, inbox.Config{}), message("evt_1"), handler.Processed)

	t.Run("ReadOnly", func(t *testing.T) {
		pool := b.NewPool(t, 1)
		in := expectingDuplicates(b.InboxOn(t, pool, "shipping", effect, inbox.Config{Activity: inbox.ActivityOff}))
		requireOutcome(t, in, message("evt_1"), handler.Duplicate)
		_, err := pool.Exec(t.Context(), `SET default_transaction_read_only = on`)
		require.NoError(t, err)

		requireOutcome(t, in, message("evt_1"), handler.Duplicate) // the next connection is writable

		require.Equal(t, 1, shortcuts(in))
	})
	t.Run("Unchecked", func(t *testing.T) {
		in := expectingDuplicates(b.Inbox(t, effect, inbox.Config{}))
		source := inboxkit.CheckedElsewhere{Msgs: []*handler.Message{message("evt_1")}, Results: make(chan error, 1)}
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() { ended <- in.Run(ctx, source) }()

		<-source.Results

		stop()
		require.NoError(t, <-ended)
		require.Zero(t, shortcuts(in))
	})
}

// The first message on a restored server reveals the loss, also if a read proves it a duplicate.
func TestShortcut_NoticesLostCommits(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	w := b.Watch(t, "shipping", inbox.Config{})
	expectingDuplicates(w.Inbox)
	w.ProcessEach(t, message("kept"), message("lost"))
	b.Exec(t, `CREATE TABLE backup AS SELECT * FROM processed_messages WHERE message_text = 'kept';
		TRUNCATE processed_messages; INSERT INTO processed_messages SELECT * FROM backup`)

	requireOutcome(t, w.Inbox, message("kept"), handler.Duplicate)

	require.Equal(t, 1, shortcuts(w.Inbox))
	require.Len(t, w.Stats().Losses, 1)
}

// A read waits for a locked table until StatementTimeout. Then the claims decide about its messages.
func TestShortcut_FailedRead(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, msgs, log := setup(t), distinctKeys(20), &testkit.Log{}
	processAll(t, b.Inbox(t, effect, inbox.Config{MaxBatch: 100, Workers: 1}), msgs...)
	cfg := inbox.Config{MaxBatch: 1, Workers: 4, StatementTimeout: testkit.ShortTimeout, LockTimeout: deadline, Logger: log.Logger(slog.LevelDebug)}
	in := expectingDuplicates(b.Inbox(t, effect, cfg))
	require.NoError(t, in.Ready(t.Context()))
	lock := b.begin(t)
	_, err := lock.Exec(t.Context(), `LOCK processed_messages`)
	require.NoError(t, err)
	done := make(chan error, 1)

	go func() {
		_, err := in.ProcessBatch(t.Context(), msgs)
		done <- err
	}()
	testkit.Await(t, "the end of the read", func() bool { return log.Has("bulk duplicate check failed") })
	require.NoError(t, lock.Rollback(t.Context()))

	require.NoError(t, <-done)
	require.EqualValues(t, len(msgs), in.Stats().Duplicates)
	require.Zero(t, in.Stats().FailedAttempts)
	require.Zero(t, shortcuts(in))
}

// testShortcut is part of TestStandby. A read finds a record that the standby may lack, and must wait for it.
func (b *standbyBundle) testShortcut(t *testing.T) {
	in, msgs := expectingDuplicates(b.freshInbox(t, effect, inbox.Config{})), distinctKeys(30)
	processAll(t, in, msgs...)
	giveUp := b.requireStandby(t)
	acquired, done := b.Pool.Stat().AcquireCount(), make(chan error, 1)
	go func() {
		_, err := in.ProcessBatch(t.Context(), msgs)
		done <- err
	}()
	testkit.Await(t, "the barrier", func() bool { return len(done) > 0 || b.pair.Primary.Waiting(t) > 0 })
	require.Zero(t, in.Stats().Duplicates, "PROMISE BROKEN: no standby has the records")
	giveUp()
	require.NoError(t, <-done)
	require.Equal(t, len(msgs), shortcuts(in))
	require.Equal(t, acquired+2, b.Pool.Stat().AcquireCount(), "one read and one barrier")

	b.requireStandby(t)
	require.ErrorIs(t, b.acceptCancelled(t, viaProcess, in, msgs[0]), inbox.ErrOutage, "PROMISE BROKEN: the wait was cancelled")
}
