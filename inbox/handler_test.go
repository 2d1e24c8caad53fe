package inbox_test

import (
	"context"
	"database/sql"
	"errors"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// A handler changed its message and failed. The retry, the dead letter and the
// caller then had the changed message.
func TestHandler_ChangesItsMessage(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	received := func(id string) *handler.Message {
		msg := keyed(id, id)
		msg.Headers = handler.Headers{{Name: "tenant", Value: []byte("a")}, {Name: "empty", Value: []byte{}}, {Name: "none"}}
		return msg
	}
	tests := map[string]func(*handler.Message){
		"AssignsFields":  func(msg *handler.Message) { msg.Payload, msg.Type, msg.Key = []byte("other"), "other", nil },
		"AssignsAHeader": func(msg *handler.Message) { msg.Headers[0] = handler.Header{Name: "other"} },
		"ChangesBytes":   func(msg *handler.Message) { msg.Payload[0]++; msg.Key[0]++; msg.Headers[0].Value[0]++ },
	}
	for name, change := range tests {
		for _, place := range []string{"Handler", "Batch", "Prepare"} {
			t.Run(name+"/"+place, func(t *testing.T) {
				t.Parallel()

				b := setup(t)
				var seen []handler.Message
				h := func(_ context.Context, _ pgx.Tx, msg *handler.Message) error {
					if !reflect.DeepEqual(received(msg.ID), msg) {
						seen = append(seen, *msg)
					}
					change(msg)
					return errors.New("refused")
				}
				cfg := inbox.Config{MaxBatch: 10, Workers: 1}
				switch each := h; place {
				case "Batch":
					h = handler.Batch(func(ctx context.Context, tx pgx.Tx, msgs []*handler.Message) error { return each(ctx, tx, msgs[0]) })
				case "Prepare":
					cfg.Prepare = func(ctx context.Context, msg *handler.Message) error { return each(ctx, nil, msg) }
				}
				msgs := []*handler.Message{received("m0"), received("m1")}

				processAll(t, b.Inbox(t, h, cfg), msgs...)

				require.Empty(t, seen)
				require.Equal(t, []*handler.Message{received("m0"), received("m1")}, msgs)
				letters := b.Letters(t)
				require.Len(t, letters, 2)
				for _, letter := range letters {
					require.Equal(t, letter.Message.ID, string(letter.Message.Payload))
					require.Equal(t, msgs[0].Headers[0], letter.Message.Headers[0])
				}
			})
		}
	}
}

// A handler registered a callback in a savepoint and rolled that back. The
// callback ran, and announced a write that did not exist.
func TestHandler_AfterCommitInASavepoint(t *testing.T) {
	t.Parallel()

	for _, place := range []string{"Handler", "Batch"} {
		t.Run(place, func(t *testing.T) {
			t.Parallel()

			var ran []string
			work := func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
				cause := handler.CauseFrom(ctx)
				register := func(name string) { cause.AfterCommit(func() { ran = append(ran, name) }) }
				register("before")
				_ = pgx.BeginFunc(ctx, tx, func(outer pgx.Tx) error {
					register("rolled back")
					cause.End(handler.Skipped)
					_ = pgx.BeginFunc(ctx, outer, func(pgx.Tx) error { register("released, then rolled back"); return nil })
					return errors.New("undo")
				})
				return pgx.BeginFunc(ctx, tx, func(pgx.Tx) error { register("released"); return nil })
			}
			h := handler.Func(work)
			if place == "Batch" {
				h = handler.Batch(func(ctx context.Context, tx pgx.Tx, msgs []*handler.Message) (err error) {
					for _, msg := range msgs {
						err = errors.Join(err, work(handler.ContextOf(ctx, msg), tx, msg))
					}
					return err
				})
			}

			outcomes := processAll(t, setup(t).Inbox(t, h, inbox.Config{MaxBatch: 10, Workers: 1}), distinctKeys(2)...)

			require.Equal(t, []string{"before", "released", "before", "released"}, ran)
			require.Equal(t, []handler.Outcome{handler.Skipped, handler.Skipped}, outcomes)
		})
	}
}

// slowStatement runs until its connection is closed. See [testBundle.awaitSlowStatement].
const slowStatement = `SELECT pg_sleep(60) FROM effects`

// awaitSlowStatement returns when the session pid runs slowStatement.
func (b *testBundle) awaitSlowStatement(ctx context.Context, pid uint32) error {
	return testkit.Poll(ctx, "the slow statement", func() (sleeps bool) {
		_ = b.Pool.QueryRow(ctx, `SELECT wait_event = 'PgSleep' FROM pg_stat_activity WHERE pid = $1`, pid).Scan(&sleeps)
		return sleeps
	})
}

// A goroutine of a handler still used the transaction after the handler had
// returned, and the engine's rollback killed the process. The attempt fails, and other messages go on.
func TestHandler_GoroutineOutlivesIt(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	exec := func(ctx context.Context, tx pgx.Tx) error {
		_, err := tx.Exec(ctx, slowStatement)
		return err
	}
	uses := map[string]func(context.Context, pgx.Tx) error{
		"Exec":     exec,
		"QueryRow": func(ctx context.Context, tx pgx.Tx) error { return tx.QueryRow(ctx, slowStatement).Scan(nil) },
		"Rows": func(ctx context.Context, tx pgx.Tx) error {
			rows, _ := tx.Query(ctx, `SELECT repeat('x', 20000) UNION ALL SELECT 'x' FROM (`+slowStatement+`) slow(s) WHERE s IS NOT NULL`)
			_, err := pgx.CollectRows(rows, pgx.RowTo[string])
			return err
		},
		"SendBatch": func(ctx context.Context, tx pgx.Tx) error {
			batch := &pgx.Batch{}
			batch.Queue(slowStatement)
			return tx.SendBatch(ctx, batch).Close()
		},
		"Savepoint": func(ctx context.Context, tx pgx.Tx) error {
			return pgx.BeginFunc(ctx, tx, func(tx pgx.Tx) error { return exec(ctx, tx) })
		},
		"DatabaseSQL": nil,
	}
	ends := map[string]func(context.Context) error{
		"Fails":    func(context.Context) error { return errors.New("refused") },
		"Panics":   func(context.Context) error { panic("broken") },
		"TimesOut": func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() },
	}
	run := func(t *testing.T, use func(context.Context, pgx.Tx) error, end func(context.Context) error, cfg inbox.Config) string {
		b := setup(t)
		var goroutines sync.WaitGroup
		var succeeded atomic.Bool
		in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
			if err := effect(ctx, tx, msg); err != nil || msg.ID != "m1" {
				return err
			}
			pid := tx.Conn().PgConn().PID()
			leave := func(late func(context.Context) error) error {
				goroutines.Go(func() { succeeded.CompareAndSwap(false, late(context.WithoutCancel(ctx)) == nil) })
				return errors.Join(b.awaitSlowStatement(ctx, pid), end(ctx))
			}
			if use != nil {
				return leave(func(ctx context.Context) error { return use(ctx, tx) })
			}
			return sqltx.Func(func(_ context.Context, tx *sql.Tx, _ *handler.Message) error {
				return leave(func(ctx context.Context) error {
					_, err := tx.ExecContext(ctx, slowStatement)
					return err
				})
			})(ctx, tx, msg)
		}, cfg)

		outcomes := processAll(t, in, distinctKeys(3)...)
		goroutines.Wait()

		require.Equal(t, []handler.Outcome{handler.Processed, handler.Dead, handler.Processed}, outcomes)
		require.Equal(t, []int{1, 0, 1}, []int{b.Effects(t, "m0"), b.Effects(t, "m1"), b.Effects(t, "m2")})
		require.False(t, succeeded.Load())
		require.Empty(t, b.Events.Kinds(inbox.Stuck))
		return b.Letters(t)[0].Errors[0]
	}
	for name, use := range uses {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			// The message runs in a batch, and then alone.
			failure := run(t, use, func(context.Context) error { return nil }, inbox.Config{MaxBatch: 10, Workers: 1, Retry: inbox.Retry{Attempts: 1}})

			require.Contains(t, failure, "goroutine")
		})
	}
	for name, end := range ends {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			// On a busy machine, a healthy neighbour may time out too. So it needs more than one attempt.
			run(t, exec, end, inbox.Config{MaxBatch: 1, HandlerTimeout: time.Second, Retry: inbox.Retry{Attempts: 3}})
		})
	}
}

// Goroutines of a handler send statements at the same time, and go on after it has
// returned. Whatever the timing, each message has one effect or a dead letter.
func TestHandler_GoroutinesShareTheTransaction(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	var goroutines sync.WaitGroup
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		err := effect(ctx, tx, msg)
		began := make(chan struct{}, 2) // one for each goroutine
		for range 1 + int(msg.Key[3])%2 {
			goroutines.Go(func() {
				for first, err := true, error(nil); err == nil; first = false {
					err = tx.QueryRow(context.WithoutCancel(ctx), `SELECT 1`).Scan(nil)
					if first {
						began <- struct{}{}
					}
				}
			})
		}
		<-began
		return err
	}, inbox.Config{MaxBatch: 2, Retry: inbox.Retry{Attempts: 1}})

	outcomes := processAll(t, in, distinctKeys(8)...)
	goroutines.Wait()

	require.False(t, slices.ContainsFunc(outcomes, func(o handler.Outcome) bool { return o != handler.Processed && o != handler.Dead }))
	require.Equal(t, 8, b.Count(t, `SELECT count(*) FROM effects`)+len(b.Letters(t)))
}
