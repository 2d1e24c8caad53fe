package inbox_test

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// effectOfEach is [effect] as a [handler.BatchFunc].
func effectOfEach(ctx context.Context, tx pgx.Tx, msgs []*handler.Message) (err error) {
	for _, msg := range msgs {
		err = errors.Join(err, effect(ctx, tx, msg))
	}
	return err
}

// A handler commits the claims of its batch, and the caller cancels. Without dead letters
// the next delivery would be a duplicate of a message that never ran.
func TestBatch_CommittedClaimsSurviveCancellation(t *testing.T) {
	t.Parallel()

	b := setup(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
		defer cancel()
		_, err := tx.Exec(ctx, `CLOSE ALL; COMMIT`)
		return err
	}, inbox.Config{MaxBatch: 10, Workers: 1})

	_, err := in.ProcessBatch(ctx, distinctKeys(3))

	require.NoError(t, err)
	require.Len(t, b.Letters(t), 3)
}

// Writes outside the transaction make dead letters only of the messages of that call.
func TestBatch_EscapeSparesOtherHandlers(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	escape := func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
		_, err := tx.Exec(ctx, `ROLLBACK; UPDATE balances SET amount = amount + 1`)
		return err
	}
	tests := map[string]struct {
		h     handler.Func
		calls int
	}{
		"Func":      {escape, 2},
		"BatchFunc": {handler.Batch(func(ctx context.Context, tx pgx.Tx, _ []*handler.Message) error { return escape(ctx, tx, nil) }), 1},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b, healthy := setup(t), handler.Batch(effectOfEach)
			in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				if msg.ID == "m0" {
					return healthy(ctx, tx, msg)
				}
				return tt.h(ctx, tx, msg)
			}, inbox.Config{MaxBatch: 10})

			require.Equal(t, []handler.Outcome{handler.Processed, handler.Dead, handler.Dead}, processAll(t, in, distinctKeys(3)...))
			require.Equal(t, tt.calls, b.Count(t, `SELECT amount FROM balances`))
		})
	}
}

// A pgx batch rolled the transaction back, and the server then committed its other statements.
// The engine saw only a failed attempt, so each retry committed them again.
func TestSendBatch_WritesAfterRollbackAreNotRepeated(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := map[string]func(update *pgx.QueuedQuery, send func() pgx.BatchResults) error{
		"Plain": func(_ *pgx.QueuedQuery, send func() pgx.BatchResults) error { return send().Close() },
		"CallbackFails": func(update *pgx.QueuedQuery, send func() pgx.BatchResults) error {
			update.Exec(func(pgconn.CommandTag) error { return errors.New("unexpected count") })
			return send().Close()
		},
		"ScanFails": func(_ *pgx.QueuedQuery, send func() pgx.BatchResults) error {
			results := send()
			_, err := results.Exec()
			return errors.Join(err, results.QueryRow().Scan(), results.Close())
		},
	}
	for name, read := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
				batch := &pgx.Batch{}
				batch.Queue(`ROLLBACK`)
				update := batch.Queue(`UPDATE balances SET amount = amount + 1 RETURNING amount`)
				return read(update, func() pgx.BatchResults { return tx.SendBatch(ctx, batch) })
			}, inbox.Config{})

			require.Equal(t, []handler.Outcome{handler.Dead}, processAll(t, in, message("evt_1")))
			require.Equal(t, 1, b.Count(t, `SELECT amount FROM balances`))
		})
	}
}

// A breaker can count an expired deadline as a failure of its dependency. So the time
// limit of a batch must be a cancellation.
func TestBatch_TimeLimitIsNoDeadline(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	var first sync.Once
	var ended error
	in := b.Inbox(t, func(ctx context.Context, _ pgx.Tx, _ *handler.Message) error {
		first.Do(func() {
			<-ctx.Done()
			ended = ctx.Err()
		})
		return ctx.Err()
	}, inbox.Config{MaxBatch: 10})

	processAll(t, in, distinctKeys(2)...)

	require.ErrorIs(t, ended, context.Canceled)
}

// A handler keeps its transaction after it has returned. That is still open for the next handler.
func TestBatch_KeptTransactionIsClosed(t *testing.T) {
	t.Parallel()

	const late = `INSERT INTO effects VALUES ('late')`
	b := setup(t)
	var kept, savepoint pgx.Tx
	var errs []error
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) (err error) {
		if msg.ID == "m0" {
			kept = tx
			savepoint, err = tx.Begin(ctx)
			return err
		}
		err = effect(ctx, tx, msg)
		batch := &pgx.Batch{}
		batch.Queue(late)
		_, execErr := kept.Exec(ctx, late)
		rows, _ := kept.Query(ctx, late)
		_, queryErr := pgx.CollectRows(rows, pgx.RowTo[int])
		errs = []error{execErr, queryErr, kept.QueryRow(ctx, late).Scan(), kept.SendBatch(ctx, batch).Close(), savepoint.Rollback(ctx)}
		return err
	}, inbox.Config{MaxBatch: 10, Workers: 1})

	processAll(t, in, distinctKeys(2)...)

	require.Equal(t, []int{1, 0}, []int{b.Effects(t, "m1"), b.Effects(t, "late")})
	for _, err := range errs {
		require.ErrorIs(t, err, pgx.ErrTxClosed)
	}
}

// Middleware rolls the handler's work back to a savepoint. A postponed function would write after that.
func TestBatch_MiddlewareRollsBack(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	h := handler.Batch(effectOfEach)
	tests := map[string]handler.Func{
		"SQL": func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
			_, before := tx.Exec(ctx, `SAVEPOINT dry_run`)
			err := h(ctx, tx, msg)
			_, after := tx.Exec(ctx, `ROLLBACK TO dry_run`)
			return errors.Join(before, err, after)
		},
		"Begin": func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
			savepoint, err := tx.Begin(ctx)
			if err != nil {
				return err
			}
			return errors.Join(h(ctx, tx, msg), savepoint.Rollback(ctx))
		},
	}
	for name, dryRun := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)

			outcomes := processAll(t, b.Inbox(t, dryRun, inbox.Config{MaxBatch: 10}), distinctKeys(2)...)

			require.Equal(t, []handler.Outcome{handler.Processed, handler.Processed}, outcomes)
			require.Zero(t, b.Count(t, `SELECT count(*) FROM effects`))
		})
	}
}

// The short lock_timeout ends a statement that the engine runs after the handler. The
// engine must not blame the handler's settings: it would swap them for every later message.
func TestBatch_LockTimeoutAfterTheHandler(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Exec(t, `CREATE FUNCTION busy() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
		IF EXISTS (SELECT FROM pg_cursors WHERE name = 'semel_batch') THEN RAISE lock_not_available; END IF;
		INSERT INTO effects VALUES (current_setting('statement_timeout'));
		RETURN NEW; END $$`)
	b.Exec(t, `CREATE TRIGGER busy BEFORE UPDATE ON processed_messages FOR EACH ROW EXECUTE FUNCTION busy()`)
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
		handler.CauseFrom(ctx).End(handler.Skipped)
		_, err := tx.Exec(ctx, `SET LOCAL statement_timeout = '77s'`)
		return err
	}, inbox.Config{MaxBatch: 10})

	processAll(t, in, distinctKeys(2)...)

	require.Equal(t, 2, b.Effects(t, "77s"))
}

// The abandoned handler goes on while its message and its neighbours run alone.
func TestBatch_AbandonedHandler(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, release := setup(t), make(chan struct{})
	h := handler.Batch(effectOfEach)
	var stuck atomic.Bool
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.ID == "m1" {
			if stuck.Swap(true) {
				close(release)
			}
			<-release
		}
		return h(context.WithoutCancel(ctx), tx, msg)
	}, inbox.Config{MaxBatch: 10, HandlerTimeout: testkit.ShortTimeout, WatchdogGrace: 10 * time.Millisecond})

	processAll(t, in, distinctKeys(3)...)

	require.Eventually(t, func() bool { return in.Stats().Stuck == 0 }, deadline, tick)
	require.Equal(t, []int{1, 1, 1}, []int{b.Effects(t, "m0"), b.Effects(t, "m1"), b.Effects(t, "m2")})
	require.Len(t, b.Events.Kinds(inbox.Stuck), 1)
}

// A handler committed its batch, and the engine could not verify that at once. The next
// delivery of that handler's message was a duplicate, without a dead letter.
func TestBatch_CommitIsRemembered(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, thenRuns(`CLOSE ALL; ALTER TABLE processed_messages RENAME TO hidden; COMMIT`), inbox.Config{MaxBatch: 10})
	_, err := in.ProcessBatch(t.Context(), distinctKeys(2))
	require.ErrorIs(t, err, inbox.ErrOutage)
	b.Exec(t, `ALTER TABLE hidden RENAME TO processed_messages`)

	require.Equal(t, []handler.Outcome{handler.Dead, handler.Dead}, processAll(t, in, distinctKeys(2)...))
}

// A handler's SAVEPOINT was not sent, so its rollback went to the savepoint of its
// neighbour. That neighbour was acknowledged without its effect.
func TestBatch_SavepointOfANeighbour(t *testing.T) {
	t.Parallel()

	b := setup(t)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		step := map[string]context.Context{"m0": ctx, "m1": ended}[msg.ID]
		_, other := tx.Exec(ctx, `SAVEPOINT other`) // a savepoint of its own must not hide that
		_, err := tx.Exec(step, `SAVEPOINT optional`)
		if errors.Join(other, err, effect(step, tx, msg)) != nil {
			_, err = tx.Exec(ctx, `ROLLBACK TO optional`)
		}
		return err
	}, inbox.Config{MaxBatch: 10})

	outcomes := processAll(t, in, distinctKeys(2)...)

	require.Equal(t, 1, b.Effects(t, "m0"))
	require.Equal(t, []handler.Outcome{handler.Processed, handler.Dead}, outcomes)
}

// The handlers of a batch share a goroutine. If the second one exits it, or returns after
// the engine has abandoned it, the third one must run only in its own transaction.
func TestBatch_HandlerDoesNotReturn(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := map[string]struct {
		fail      func(release <-chan struct{})
		wantStuck []string
	}{
		"Exits":   {fail: func(<-chan struct{}) { runtime.Goexit() }},
		"IsStuck": {fail: func(release <-chan struct{}) { <-release }, wantStuck: []string{"m1"}},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b, release := setup(t), make(chan struct{})
			var mu sync.Mutex
			var calls, stuck []string
			record := func(list *[]string, id string) (first bool) {
				mu.Lock()
				defer mu.Unlock()
				first, *list = !slices.Contains(*list, id), append(*list, id)
				return first
			}
			in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				if record(&calls, msg.ID) && msg.ID == "m1" {
					tt.fail(release)
					return nil
				}
				return effect(ctx, tx, msg)
			}, inbox.Config{MaxBatch: 10, HandlerTimeout: testkit.ShortTimeout, WatchdogGrace: 200 * time.Millisecond, Observer: inbox.ObserverFunc(func(_ context.Context, e inbox.Event) {
				if e.Kind == inbox.Stuck {
					record(&stuck, e.Message.ID)
				}
			})})

			processAll(t, in, distinctKeys(3)...)
			close(release)

			require.Eventually(t, func() bool { return in.Stats().Stuck == 0 }, deadline, tick)
			require.ElementsMatch(t, []string{"m0", "m0", "m1", "m1", "m2"}, calls)
			require.Equal(t, tt.wantStuck, stuck)
			require.Equal(t, 3, b.Count(t, `SELECT count(*) FROM effects`))
		})
	}
}

// An observer exits the batch's goroutine before any handler has run, as t.Fatal does.
func TestBatch_ObserverExits(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var first sync.Once
	in := b.Inbox(t, effect, inbox.Config{MaxBatch: 10, Observer: inbox.ObserverFunc(func(_ context.Context, e inbox.Event) {
		if e.Kind == inbox.Claimed {
			first.Do(runtime.Goexit)
		}
	})})

	require.Equal(t, []handler.Outcome{handler.Processed, handler.Processed}, processAll(t, in, distinctKeys(2)...))
	require.Equal(t, 2, b.Count(t, `SELECT count(*) FROM effects`))
}

// A handler sees the earlier of HandlerTimeout and its caller's deadline, as it would alone.
func TestBatch_Deadline(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, tt := range []struct{ handler, caller time.Duration }{{time.Minute, time.Hour}, {time.Hour, time.Minute}} {
		ctx, cancel := context.WithTimeout(t.Context(), tt.caller)
		defer cancel()
		var first sync.Once
		var seen time.Time
		in := setup(t).Inbox(t, func(ctx context.Context, _ pgx.Tx, _ *handler.Message) error {
			first.Do(func() { seen, _ = ctx.Deadline() })
			return nil
		}, inbox.Config{MaxBatch: 10, HandlerTimeout: tt.handler, Lease: 2 * time.Hour})

		_, err := in.ProcessBatch(ctx, distinctKeys(2))

		require.NoError(t, err)
		require.WithinDuration(t, time.Now(), seen, time.Minute)
	}
}

// Each handler returns within HandlerTimeout, but together they exceed it.
func TestBatch_HandlerTimeoutBoundsTheBatch(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const each, messages = testkit.ShortTimeout / 6, 7
	in := setup(t).Inbox(t, func(context.Context, pgx.Tx, *handler.Message) error {
		time.Sleep(each)
		return nil
	}, inbox.Config{MaxBatch: 10, HandlerTimeout: (messages - 1) * each})

	outcomes := processAll(t, in, distinctKeys(messages)...)

	require.Equal(t, slices.Repeat([]handler.Outcome{handler.Processed}, messages), outcomes)
	require.EqualValues(t, 1, in.Stats().BatchesUndone)
}

// MaxBatch was far too large for the handler. The size only halved after each batch that ran
// out of time, so the workers wasted several seconds on handlers whose writes were rolled back.
func TestBatch_TooLargeShrinksAtOnce(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	var calls atomic.Int64
	in := setup(t).Inbox(t, func(context.Context, pgx.Tx, *handler.Message) error {
		if calls.Add(1) == 90 { // the first batch runs out of time here
			time.Sleep(time.Second)
			return errors.New("out of time")
		}
		return nil
	}, inbox.Config{MaxBatch: 100, Workers: 1})

	processAll(t, in, distinctKeys(100)...)

	require.EqualValues(t, 1, in.Stats().BatchesUndone)
	require.Less(t, inbox.BatchSize(in), 50, "more than a halving")
	require.Greater(t, inbox.BatchSize(in), 2, "the handlers that began count")
}

// A handler starts a goroutine with its context. That goroutine must not outlive the batch.
func TestBatch_ContextEndsWithTheBatch(t *testing.T) {
	t.Parallel()

	done := make(chan (<-chan struct{}), 4) // two handlers, and a repeat of each after a slow batch
	in := setup(t).Inbox(t, func(ctx context.Context, _ pgx.Tx, _ *handler.Message) error {
		done <- ctx.Done()
		return nil
	}, inbox.Config{MaxBatch: 10})

	processAll(t, in, distinctKeys(2)...)

	require.EqualValues(t, 1, in.Stats().Batches)
	select {
	case <-<-done:
	default:
		require.Fail(t, "the handler's context has not ended")
	}
}

// The only worker is busy with another call. A cancelled caller must not wait for that worker.
func TestBatch_WaitingCallerCancels(t *testing.T) {
	t.Parallel()

	b, release := setup(t), make(chan struct{})
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		<-release
		return effect(ctx, tx, msg)
	}, inbox.Config{MaxBatch: 10, Workers: 1})
	var other sync.WaitGroup
	other.Go(func() { _, _ = in.Process(t.Context(), message("other")) })
	require.Eventually(t, func() bool { return in.Stats().Running == 1 }, deadline, tick)
	ctx, cancel := context.WithCancel(t.Context())
	returned := make(chan []inbox.Result, 1)
	go func() {
		results, _ := in.ProcessBatch(ctx, distinctKeys(2))
		returned <- results
	}()
	require.Eventually(t, func() bool { return in.Stats().Waiting == 2 }, deadline, tick)

	cancel()

	require.Eventually(t, func() bool { return len(returned) == 1 }, deadline, tick)
	for _, r := range <-returned {
		require.ErrorIs(t, r.Err, context.Canceled)
	}
	close(release)
	other.Wait()
	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM effects`))
}
