package jobs_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/typed"
	"github.com/semel-go/semel/jobs"
)

// A job is stored under its type and its text, with its key and its time. Another kind may use the same text.
func TestAdd_StoresTheJob(t *testing.T) {
	t.Parallel()

	b := setup(t)
	refund := jobs.Define(b.queue, "refund", jobs.Spec[bill]{ID: billSpec.ID, Key: func(b bill) string { return "of-" + b.Invoice }})
	at := time.Date(2100, 1, 2, 3, 4, 5, 0, time.UTC)
	rolledBack := b.begin(t, pgx.ReadCommitted)
	_, err := b.charge.Add(t.Context(), rolledBack, bill{"7", 1})
	require.NoError(t, err)
	require.NoError(t, rolledBack.Rollback(t.Context()))

	require.True(t, commit(t, b, b.charge.At(at).After(time.Hour).Add, bill{"7", 100}))
	require.True(t, commit(t, b, refund.After(time.Hour).At(at).Add, bill{"7", 40}))

	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM timers WHERE message_text = 'charge:7' AND message_type = 'charge' AND key IS NULL
		AND payload = '{"invoice":"7","cents":100}' AND round(extract(epoch FROM due_at - set_at) / 600) = 6`))
	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM timers WHERE message_text = 'refund:7' AND key = 'of-7' AND due_at = $1`, at))
}

// These jobs are refused before anything is sent, so the test needs no transaction.
func TestAdd_Refuses(t *testing.T) {
	t.Parallel()

	charge := jobs.Define(jobs.NewQueue("bank", inbox.Config{}), "charge", billSpec)
	tests := []struct {
		name  string
		kind  jobs.Kind[bill]
		value bill
		want  string
	}{
		{name: "EmptyID", kind: charge, want: "Spec.ID is empty"},
		{name: "LongID", kind: charge, value: bill{Invoice: strings.Repeat("7", 249)}, want: "255"},
		{name: "ZeroTime", kind: charge.At(time.Time{}), value: bill{Invoice: "7"}, want: "zero time"},
		{name: "UndefinedKind", value: bill{Invoice: "7"}, want: "jobs.Define"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			_, err := tt.kind.Add(t.Context(), nil, tt.value)
			require.ErrorContains(t, err, tt.want)
			_, err = tt.kind.AddSQL(t.Context(), nil, tt.value)
			require.ErrorContains(t, err, tt.want)
		})
	}

	_, err := charge.Cancel(t.Context(), nil, bill{})
	require.ErrorContains(t, err, "Spec.ID is empty")
	_, err = inbox.NewTimers("", "bank").Add(t.Context(), nil, inbox.Timer{Name: "renew"})
	require.ErrorContains(t, err, "only Set takes a timer with a Name")
}

// A job is added again at each stage of its life. Neither its time nor its payload changes, and Add does not wait
// for its running handler. Only the end of the retention frees its id.
func TestAdd_NeverReplaces(t *testing.T) {
	t.Parallel()

	b := setup(t)
	requireInUse := func(stage string) {
		t.Helper()
		for _, level := range []pgx.TxIsoLevel{pgx.ReadCommitted, pgx.RepeatableRead} {
			tx := b.begin(t, level)
			ctx, cancel := context.WithTimeout(t.Context(), testkit.ShortTimeout)
			added, err := b.charge.After(72*time.Hour).Add(ctx, tx, bill{"7", 999})
			cancel()
			require.NoError(t, err, stage)
			require.False(t, added, stage)
			require.NoError(t, tx.Commit(t.Context()))
		}
	}
	running, results := make(chan struct{}, 1), make(chan error)
	consumer := b.queue.Consumer(b.charge.Handle(func(ctx context.Context, tx pgx.Tx, value bill, msg *handler.Message) error {
		running <- struct{}{}
		select {
		case err := <-results:
			return errors.Join(err, book(ctx, tx, value, msg))
		case <-t.Context().Done():
			return t.Context().Err()
		}
	}))
	consumer.Config.QuickAttempts = 1
	store := inboxstore.New(b.Schema)

	require.True(t, commit(t, b, b.charge.After(time.Hour).Add, bill{"7", 100}))
	requireInUse("scheduled")
	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM timers WHERE due_at < now() + interval '2 hours'`))
	b.makeDue(t)
	requireInUse("due")

	stop := b.works(t, consumer)
	<-running
	requireInUse("running")
	results <- handler.RetryAfter(time.Hour, errors.New("busy"))
	testkit.Await(t, "the retry", func() bool { return b.Count(t, `SELECT count(*) FROM stored WHERE state = 'delayed'`) == 1 })
	requireInUse("waiting for a retry")

	_, err := store.RunNow(t.Context(), b.Pool, "bank", "charge:7")
	require.NoError(t, err)
	<-running
	results <- handler.Permanent(errors.New("broken"))
	testkit.Await(t, "the dead letter", func() bool { return len(b.Letters(t)) == 1 })
	requireInUse("dead")
	letter := b.Letters(t)[0].ID
	require.NoError(t, store.Discard(t.Context(), b.Pool, letter, "ann"))
	requireInUse("discarded")

	require.NoError(t, store.Reopen(t.Context(), b.Pool, letter, "ann"))
	require.NoError(t, store.Replay(t.Context(), b.Pool, letter, "ann"))
	<-running
	results <- nil
	testkit.Await(t, "the effect", func() bool { return len(b.booked(t)) == 1 })
	stop()
	requireInUse("processed")
	require.Equal(t, []string{"charge:7=100"}, b.booked(t))
}

// The id of a finished job is remembered for the retention, and no longer. A job that waits longer than that keeps its id.
func TestAdd_AfterRetention(t *testing.T) {
	t.Parallel()

	b := setup(t)
	consumer := b.queue.Consumer(b.charge.Handle(book))
	commit(t, b, b.charge.Add, bill{"done", 100})
	commit(t, b, b.charge.After(365*inboxkit.Day).Add, bill{"waiting", 100})
	b.drain(t, consumer)
	purgeAtAge := func(age string) {
		b.Exec(t, `UPDATE processed_messages SET processed_at = now() - $1::interval`, age)
		b.MakePurgeDue(t)
		_, err := inboxkit.PurgeOnce(t.Context(), b.InboxOn(t, b.Pool, "bank", consumer.Handler, inbox.Config{}))
		require.NoError(t, err)
	}

	purgeAtAge("13 days")
	require.False(t, commit(t, b, b.charge.Add, bill{"done", 100}))

	purgeAtAge("15 days")
	require.True(t, commit(t, b, b.charge.Add, bill{"done", 100}))
	require.False(t, commit(t, b, b.charge.Add, bill{"waiting", 100}))
}

// A second transaction adds an id while the first is still open. It waits, and its result follows from the end of the first.
func TestAdd_WaitsForAnOpenTransaction(t *testing.T) {
	t.Parallel()

	type change func(t *testing.T, b *testBundle, tx pgx.Tx) error
	add := func(t *testing.T, b *testBundle, tx pgx.Tx) error {
		_, err := b.charge.After(time.Hour).Add(t.Context(), tx, bill{"7", 1})
		return err
	}
	set := func(t *testing.T, b *testBundle, tx pgx.Tx) error {
		return inbox.NewTimers(b.Schema, "bank").Set(t.Context(), tx, inbox.Timer{ID: "charge:7", Type: "charge", Payload: []byte(`{"cents":1}`)})
	}
	cancel := func(t *testing.T, b *testBundle, tx pgx.Tx) error {
		commit(t, b, b.charge.After(time.Hour).Add, bill{"7", 1})
		_, err := b.charge.Cancel(t.Context(), tx, bill{Invoice: "7"})
		return err
	}
	tests := []struct {
		name      string
		first     change
		rollsBack bool
		level     pgx.TxIsoLevel
		want      bool
		wantCode  string
	}{
		{name: "Add", first: add},
		{name: "AddRolledBack", first: add, rollsBack: true, want: true},
		{name: "AddInRepeatableRead", first: add, level: pgx.RepeatableRead, wantCode: "40001"},
		{name: "Set", first: set},
		{name: "Cancel", first: cancel, want: true},
		{name: "CancelInRepeatableRead", first: cancel, level: pgx.RepeatableRead, want: true},
		{name: "CancelRolledBack", first: cancel, rollsBack: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.drain(t, b.queue.Consumer(b.charge.Handle(book)))
			commit(t, b, b.charge.After(time.Hour).Add, bill{"other", 0}) // it registers the consumer
			first, second := b.begin(t, pgx.ReadCommitted), b.begin(t, tt.level)
			require.NoError(t, tt.first(t, b, first))
			pid := second.Conn().PgConn().PID()
			var added bool
			var adding errgroup.Group
			adding.Go(func() (err error) {
				if added, err = b.charge.Add(t.Context(), second, bill{"7", 2}); err != nil {
					return err
				}
				return second.Commit(t.Context())
			})

			b.awaitBlocked(t, pid)
			if tt.rollsBack {
				require.NoError(t, first.Rollback(t.Context()))
			} else {
				require.NoError(t, first.Commit(t.Context()))
			}
			err := adding.Wait()

			if tt.wantCode == "" {
				require.NoError(t, err)
			} else {
				var refusal *pgconn.PgError
				require.ErrorAs(t, err, &refusal)
				require.Equal(t, tt.wantCode, refusal.Code)
			}
			require.Equal(t, tt.want, added)
			winner := map[bool]string{false: `%"cents":1}`, true: `%"cents":2}`}[added]
			require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM stored WHERE message = 'charge:7' AND payload LIKE $1`, winner))
		})
	}
}

// A transaction has been told that a job exists, and stays open. It holds nothing, so that job still runs.
func TestAdd_DuplicateKeepsNoLock(t *testing.T) {
	t.Parallel()

	b := setup(t)
	commit(t, b, b.charge.After(time.Hour).Add, bill{"7", 100})
	added, err := b.charge.Add(t.Context(), b.begin(t, pgx.ReadCommitted), bill{"7", 999})
	require.NoError(t, err)
	require.False(t, added)

	b.Exec(t, `SELECT FROM timers, processed_messages FOR UPDATE NOWAIT`)
	b.makeDue(t)
	b.drain(t, b.queue.Consumer(b.charge.Handle(book)))

	require.Equal(t, []string{"charge:7=100"}, b.booked(t))
}

// Four producers add the same jobs again and again, while a worker moves and runs them. They hold a row that each
// handler needs, so a wait for a handler would be a deadlock. Each job is added once, and runs once.
func TestAdd_BesideAWorker(t *testing.T) {
	t.Parallel()

	const count = 20
	b := setup(t)
	var runs, added atomic.Int64
	consumer := b.queue.Consumer(b.charge.Handle(func(ctx context.Context, tx pgx.Tx, value bill, msg *handler.Message) error {
		runs.Add(1)
		_, err := tx.Exec(ctx, `SELECT FROM balances FOR UPDATE`)
		return errors.Join(err, book(ctx, tx, value, msg))
	}))
	consumer.Config.Workers = 2
	b.works(t, consumer)

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var producers errgroup.Group
	for range 4 {
		producers.Go(func() error {
			for i := 0; ctx.Err() == nil; i++ {
				err := pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error {
					if _, err := tx.Exec(t.Context(), `SELECT FROM balances FOR UPDATE`); err != nil {
						return err
					}
					isNew, err := b.charge.After(20*time.Millisecond).Add(t.Context(), tx, bill{Invoice: strconv.Itoa(i % count)})
					if isNew {
						added.Add(1)
					}
					return err
				})
				if err != nil {
					return err
				}
			}
			return nil
		})
	}
	testkit.Await(t, "all effects", func() bool { return len(b.booked(t)) >= count })
	stop()

	require.NoError(t, producers.Wait())
	require.EqualValues(t, count, added.Load())
	require.EqualValues(t, count, runs.Load())
}

// A trigger of the user's drops the new rows. Add must not report that the job exists.
func TestAdd_DroppedByATrigger(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Exec(t, `CREATE FUNCTION drop_row() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END'`)
	for _, table := range []string{"timers", "processed_messages"} {
		tx := b.begin(t, pgx.ReadCommitted)
		_, err := tx.Exec(t.Context(), `CREATE TRIGGER drops BEFORE INSERT ON `+table+` FOR EACH ROW EXECUTE FUNCTION drop_row()`)
		require.NoError(t, err)

		_, err = b.charge.Add(t.Context(), tx, bill{"7", 100})

		require.ErrorContains(t, err, "dropped the timer or its record", table)
		require.NoError(t, tx.Rollback(t.Context()))
	}
}

// A job is moved by cancelling and adding it in one transaction. Once it is due, neither changes it.
func TestCancel_ThenAdd(t *testing.T) {
	t.Parallel()

	b := setup(t)
	move := func(ctx context.Context, tx pgx.Tx, value bill) (bool, error) {
		cancelled, err := b.charge.Cancel(ctx, tx, bill{Invoice: value.Invoice})
		require.NoError(t, err)
		added, err := b.charge.Add(ctx, tx, value)
		require.Equal(t, cancelled, added)
		return added, err
	}
	require.False(t, commit(t, b, b.charge.Cancel, bill{Invoice: "7"}))
	commit(t, b, b.charge.After(time.Hour).Add, bill{"7", 100})

	require.True(t, commit(t, b, move, bill{"7", 150}))
	require.False(t, commit(t, b, move, bill{"7", 999}))

	b.drain(t, b.queue.Consumer(b.charge.Handle(book)))
	require.Equal(t, []string{"charge:7=150"}, b.booked(t))
}

// A polling job adds its successor. With a counter in the id it goes on, and without one it becomes a dead letter.
func TestAdd_OwnID(t *testing.T) {
	t.Parallel()

	b := setup(t)
	poll := jobs.Define(b.queue, "poll", jobs.Spec[bill]{ID: func(b bill) string { return fmt.Sprint(b.Invoice, ":", b.Cents) }})
	again := func(kind jobs.Kind[bill]) jobs.Route {
		return kind.Handle(func(ctx context.Context, tx pgx.Tx, value bill, msg *handler.Message) error {
			if value.Cents == 2 {
				return book(ctx, tx, value, msg)
			}
			_, err := kind.Add(ctx, tx, bill{value.Invoice, value.Cents + 1})
			return err
		})
	}
	commit(t, b, poll.Add, bill{Invoice: "7"})
	commit(t, b, b.charge.Add, bill{Invoice: "7"})

	b.drain(t, b.queue.Consumer(again(poll), again(b.charge)))

	require.Equal(t, []string{"poll:7:2=2"}, b.booked(t))
	letters := b.Letters(t)
	require.Len(t, letters, 1)
	require.Equal(t, dlq.Permanent, letters[0].Reason)
	require.Contains(t, letters[0].Errors[0], `job "charge:7" adds its own id`)
}

// A job passes its work on under the same id, to another queue and to the same queue of another schema.
// Neither is the job itself.
func TestAdd_OwnIDElsewhere(t *testing.T) {
	t.Parallel()

	b, other := setup(t), setup(t)
	slow := jobs.Define(jobs.NewQueue("slow", inbox.Config{Schema: b.Schema}), "charge", billSpec)
	commit(t, b, b.charge.Add, bill{"7", 100})

	b.drain(t, b.queue.Consumer(b.charge.Handle(func(ctx context.Context, tx pgx.Tx, value bill, _ *handler.Message) error {
		_, errOfQueue := slow.Add(ctx, tx, value)
		_, errOfSchema := other.charge.Add(ctx, tx, value)
		return errors.Join(errOfQueue, errOfSchema)
	})))

	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM stored WHERE consumer = 'slow'`))
	require.Equal(t, 1, other.Count(t, `SELECT count(*) FROM timers`))
}

// A program that uses database/sql adds, cancels and handles jobs. Its handler's writes belong to the job's transaction.
func TestKind_DatabaseSQL(t *testing.T) {
	t.Parallel()

	b := setup(t)
	db := stdlib.OpenDBFromPool(b.Pool)
	t.Cleanup(func() { require.NoError(t, db.Close()) })
	var reports []bool
	report := func(done bool, err error) {
		require.NoError(t, err)
		reports = append(reports, done)
	}
	require.NoError(t, sqltx.Run(t.Context(), db, nil, func(ctx context.Context, tx *sql.Tx) error {
		report(b.charge.After(time.Hour).AddSQL(ctx, tx, bill{"7", 1}))
		report(b.charge.AddSQL(ctx, tx, bill{"7", 2}))
		report(b.charge.CancelSQL(ctx, tx, bill{Invoice: "7"}))
		report(b.charge.CancelSQL(ctx, tx, bill{Invoice: "7"}))
		report(b.charge.AddSQL(ctx, tx, bill{"7", 3}))
		return nil
	}))
	require.Equal(t, []bool{true, false, true, false, true}, reports)

	b.drain(t, b.queue.Consumer(b.charge.Handle(func(ctx context.Context, tx pgx.Tx, value bill, msg *handler.Message) error {
		return sqltx.Func(func(ctx context.Context, tx *sql.Tx, _ *handler.Message) error {
			ctx = sqltx.With(ctx, db, tx)
			_, err := sqltx.From(ctx, db).ExecContext(ctx, `INSERT INTO effects (message_id) VALUES ($1)`, strconv.Itoa(value.Cents))
			if handler.CauseFrom(ctx).Attempt == 1 {
				return errors.New("the first attempt fails after its write")
			}
			return err
		})(ctx, tx, msg)
	})))

	require.Equal(t, []string{"3"}, b.booked(t))
}

// A queue takes over from code that uses inbox.Timers. It runs, deduplicates and cancels that code's timers.
func TestKind_ContinuesTimers(t *testing.T) {
	t.Parallel()

	b := setup(t)
	untyped := jobs.Define(b.queue, "", billSpec)
	for _, timer := range []inbox.Timer{
		{ID: "charge:kept", Type: "charge", After: time.Hour},
		{ID: "charge:cancelled", Type: "charge", After: time.Hour},
		{ID: "another-form", Type: "charge"},
		{ID: "no-type"},
	} {
		timer.Payload = []byte(`{"invoice": "x", "cents": 100}`)
		require.NoError(t, b.setTimer(t, timer))
	}

	require.False(t, commit(t, b, b.charge.Add, bill{"kept", 999}))
	require.True(t, commit(t, b, b.charge.Cancel, bill{Invoice: "cancelled"}))
	b.makeDue(t)
	b.drain(t, b.queue.Consumer(b.charge.Handle(book), untyped.Handle(book)))

	require.Equal(t, []string{"another-form=100", "charge:kept=100", "no-type=100"}, b.booked(t))
}

// A deploy is rolled back to code that uses inbox.Timers. That code runs, deduplicates, moves and cancels the queue's jobs.
func TestKind_IsContinuedByTimers(t *testing.T) {
	t.Parallel()

	b := setup(t)
	commit(t, b, b.charge.Add, bill{"due", 100})
	commit(t, b, b.charge.After(time.Hour).Add, bill{"moved", 100})
	commit(t, b, b.charge.After(time.Hour).Add, bill{"cancelled", 100})

	require.ErrorIs(t, b.setTimer(t, inbox.Timer{ID: "charge:due", Type: "charge"}), inbox.ErrTimerDue)
	require.NoError(t, b.setTimer(t, inbox.Timer{ID: "charge:moved", Type: "charge", Payload: []byte(`{"cents": 150}`)}))
	require.True(t, commit(t, b, inbox.NewTimers(b.Schema, "bank").Cancel, "charge:cancelled"))
	b.makeDue(t)
	routes := handler.Mux(map[string]handler.Func{"charge": handler.JSON(book)}, nil)
	b.drain(t, semel.Consumer{Name: "bank", Handler: routes, Config: inbox.Config{Schema: b.Schema}})

	require.Equal(t, []string{"charge:due=100", "charge:moved=150"}, b.booked(t))
}

// Adding and handling a job sends as many statements as doing the same with a timer.
func TestKind_SendsNoFurtherStatements(t *testing.T) {
	t.Parallel()

	b := setup(t)
	config := b.Pool.Config()
	config.MaxConns = 1
	wire := pgtest.Watch(config)
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	count := func(send func(id string)) int64 {
		send(fmt.Sprint("warm-up-", wire.Statements.Load()))
		before := wire.Statements.Load()
		send(fmt.Sprint("counted-", before))
		return wire.Statements.Load() - before
	}
	adding := func(add func(tx pgx.Tx, id string) error) int64 {
		return count(func(id string) {
			require.NoError(t, pgx.BeginFunc(t.Context(), pool, func(tx pgx.Tx) error { return add(tx, id) }))
		})
	}
	handling := func(h handler.Func) int64 {
		return count(func(id string) {
			require.NoError(t, pgx.BeginFunc(t.Context(), pool, func(tx pgx.Tx) error {
				return h(t.Context(), tx, &handler.Message{ID: id, Type: "charge", Payload: []byte(`{"invoice":"7","cents":1}`)})
			}))
		})
	}

	ofTimer := adding(func(tx pgx.Tx, id string) error {
		return inbox.NewTimers(b.Schema, "bank").Set(t.Context(), tx, inbox.Timer{ID: id})
	})
	ofJob := adding(func(tx pgx.Tx, id string) error {
		_, err := b.charge.Add(t.Context(), tx, bill{Invoice: id})
		return err
	})

	require.Positive(t, ofTimer)
	require.Equal(t, ofTimer, ofJob)
	require.Equal(t, handling(handler.JSON(book)), handling(b.queue.Consumer(b.charge.Handle(book)).Handler))
}

// checkedBill reports each call of its Validate to the test that has its invoice.
type checkedBill bill

var validations = map[string]*atomic.Int64{"Handle": {}, "Run": {}}

func (b *checkedBill) Validate() error {
	validations[b.Invoice].Add(1)
	if b.Cents <= 0 {
		return errors.New("cents must be positive")
	}
	return nil
}

// A job fails once and then succeeds, and is validated once in each attempt. An invalid job can be added, and becomes
// a dead letter without reaching its handler or its call.
func TestKind_Validates(t *testing.T) {
	t.Parallel()

	for name, validated := range validations {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			validated.Store(0)
			queue := b.newQueue(inbox.Config{MaxBatch: 1})
			kind := jobs.Define(queue, "charge", jobs.Spec[checkedBill]{ID: func(b checkedBill) string { return strconv.Itoa(b.Cents) }})
			var calls atomic.Int64
			failOnce := func(ctx context.Context, tx pgx.Tx, value checkedBill, msg *handler.Message) error {
				if calls.Add(1) == 1 {
					return errors.New("busy")
				}
				return book(ctx, tx, bill(value), msg)
			}
			route := kind.Handle(failOnce)
			if name == "Run" {
				route = kind.Run(typed.NewHandler(func(_ context.Context, value checkedBill, _ *handler.Message) (handler.Func, error) {
					return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error { return failOnce(ctx, tx, value, msg) }, nil
				}))
			}

			commit(t, b, kind.Add, checkedBill{name, 100})
			b.drain(t, queue.Consumer(route))
			require.Equal(t, []string{"charge:100=100"}, b.booked(t))
			require.EqualValues(t, 2, validated.Load())

			commit(t, b, kind.Add, checkedBill{name, -1})
			b.drain(t, queue.Consumer(route))
			require.EqualValues(t, 2, calls.Load())
			require.Contains(t, b.Letters(t)[0].Errors[0], handler.ErrInvalid.Error())
		})
	}
}
