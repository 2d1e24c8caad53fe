package inbox_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

// A store recorded the message before the work. After a failure it
// treated the redelivery as a duplicate, and the message was lost (watermill
// Deduplicator; postel#129).
func TestProcess_FailedThenRedelivered(t *testing.T) {
	t.Parallel()

	b := setup(t)
	ctx, cancel := context.WithCancel(t.Context())
	first := true
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if err := effect(ctx, tx, msg); err != nil {
			return err
		}
		if first {
			first = false
			cancel() // the consumer shuts down during the handler
			return errors.New("interrupted")
		}
		return nil
	}, inbox.Config{})

	_, err := in.Process(ctx, message("evt_1"))
	require.ErrorIs(t, err, context.Canceled)
	require.Zero(t, b.Effects(t, "evt_1"))

	outcome, err := in.Process(t.Context(), message("evt_1"))
	require.NoError(t, err)
	require.Equal(t, handler.Processed, outcome)
	require.Equal(t, 1, b.Effects(t, "evt_1"))
	require.Empty(t, b.Letters(t))
}

// With a payload hash as the id, different messages with equal bodies
// counted as duplicates (watermill Deduplicator).
func TestProcess_EqualPayloadsAreTwoMessages(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, effect, inbox.Config{})

	for _, id := range []string{"evt_1", "evt_2"} {
		outcome, err := in.Process(t.Context(), message(id))
		require.NoError(t, err)
		require.Equal(t, handler.Processed, outcome)
	}
	require.Equal(t, 2, b.Count(t, `SELECT count(*) FROM effects`))
}

// The writes of failed attempts persisted, because the handler used a
// separate transaction (watermill-sql default schema).
func TestProcess_FailedAttemptRollsBack(t *testing.T) {
	t.Parallel()

	b := setup(t)
	attempts := 0
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		attempts++
		if err := effect(ctx, tx, msg); err != nil {
			return err
		}
		if attempts < 3 {
			return errors.New("stock service rejected the order")
		}
		return nil
	}, inbox.Config{})

	outcome, err := in.Process(t.Context(), message("evt_1"))

	require.NoError(t, err)
	require.Equal(t, handler.Processed, outcome)
	require.Equal(t, 3, attempts)
	require.Equal(t, 1, b.Effects(t, "evt_1"))
	require.Equal(t, int64(2), in.Stats().FailedAttempts)
}

// After a failed statement, a transaction rejects all statements
// (25P02). Consumers that retried inside it never recovered (watermill-sql;
// apache/camel#9286).
func TestProcess_HandlerContinuesAfterFailedStatement(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name string
		sql  string
	}{
		{name: "UniqueViolation", sql: `INSERT INTO balances VALUES (1, 0)`},
		{name: "DivisionByZero", sql: `SELECT 1/0`},
		{name: "Syntax", sql: `SELEC`},
	}
	for _, tt := range tests {
		for _, swallow := range []bool{false, true} {
			name := tt.name + "Returned"
			if swallow {
				name = tt.name + "Swallowed"
			}
			t.Run(name, func(t *testing.T) {
				t.Parallel()

				b := setup(t)
				attempts := 0
				in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
					attempts++
					var err error
					if attempts < 3 {
						_, err = tx.Exec(ctx, tt.sql)
						if swallow {
							err = nil
						}
					}
					effectErr := effect(ctx, tx, msg)
					if err == nil && !swallow {
						err = effectErr
					}
					return err
				}, inbox.Config{})

				outcome, err := in.Process(t.Context(), message("evt_1"))

				require.NoError(t, err)
				require.Equal(t, handler.Processed, outcome)
				require.Equal(t, 3, attempts, "each attempt had a transaction of its own")
				require.Equal(t, 1, b.Effects(t, "evt_1"))
			})
		}
	}
}

// A handler that leaves its transaction unusable has failed, and the dead
// letter says what it did.
func TestProcess_UnusableTransaction(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name string
		h    handler.Func
		want string
	}{
		{name: "SwallowedError", want: "a statement in it failed", h: func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
			_, _ = tx.Exec(ctx, `SELECT 1/0`)
			return nil
		}},
		{name: "RowsLeftOpen", want: "close its rows", h: func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
			rows, err := tx.Query(ctx, `SELECT generate_series(1, 100000)`)
			if err != nil {
				return err
			}
			rows.Next()
			return nil
		}},
		{name: "RolledBackOnConnection", want: "ended by the handler", h: func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
			_, err := tx.Conn().Exec(ctx, "rollback")
			return err
		}},
		{name: "CommitCalled", want: "do not call Commit", h: func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
			return tx.Commit(ctx)
		}},
		{name: "RollbackCalled", want: "do not call Rollback", h: func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
			return tx.Rollback(ctx)
		}},
		{name: "ConnectionClosed", want: "connection is closed", h: func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
			return tx.Conn().Close(ctx)
		}},
		{name: "DeferredConstraint", want: "commit", h: func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
			_, err := tx.Exec(ctx, `INSERT INTO deferred VALUES (1), (1)`)
			return err
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.Exec(t, `CREATE TABLE deferred (id int, CONSTRAINT deferred_id_key UNIQUE (id) DEFERRABLE INITIALLY DEFERRED)`)
			in := b.Inbox(t, tt.h, inbox.Config{})

			outcome, err := in.Process(t.Context(), message("evt_1"))

			require.NoError(t, err)
			require.Equal(t, handler.Dead, outcome)
			letters := b.Letters(t)
			require.Len(t, letters, 1)
			require.Equal(t, dlq.Exhausted, letters[0].Reason)
			require.Equal(t, 3, letters[0].Attempts)
			require.Contains(t, strings.Join(letters[0].Errors, "\n"), tt.want)

			outcome, err = b.InboxOn(t, b.Pool, "other", effect, inbox.Config{}).Process(t.Context(), message("evt_2"))
			require.NoError(t, err, "the pool still works")
			require.Equal(t, handler.Processed, outcome)
		})
	}
}

// A savepoint keeps the transaction usable after a failed statement.
func TestProcess_Savepoint(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		_ = pgx.BeginFunc(ctx, tx, func(nested pgx.Tx) error {
			_, err := nested.Exec(ctx, `SELECT 1/0`)
			return err
		})
		return effect(ctx, tx, msg)
	}, inbox.Config{})

	outcome, err := in.Process(t.Context(), message("evt_1"))

	require.NoError(t, err)
	require.Equal(t, handler.Processed, outcome)
	require.Equal(t, 1, b.Effects(t, "evt_1"))
}

// Two subscribers shared one record of ids, and the second one never
// saw the message (zuksmaq/messaging; efureev/go-outbox).
func TestProcess_TwoConsumers(t *testing.T) {
	t.Parallel()

	b := setup(t)
	for _, consumer := range []string{"shipping", "invoicing"} {
		outcome, err := b.InboxOn(t, b.Pool, consumer, effect, inbox.Config{}).Process(t.Context(), message("evt_1"))
		require.NoError(t, err)
		require.Equal(t, handler.Processed, outcome)
	}
	require.Equal(t, 2, b.Effects(t, "evt_1"))
}

// Messages of one key run sequentially in the order received, also after a
// failure. Other keys are not blocked.
func TestProcess_OrderOfAKey(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var ran []string
	var mu sync.Mutex
	firstFailed, release := make(chan struct{}), make(chan struct{})
	var failedOnce atomic.Bool
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.ID == "a1" && !failedOnce.Swap(true) {
			close(firstFailed)
			<-release
			return errors.New("not yet")
		}
		mu.Lock()
		defer mu.Unlock()
		ran = append(ran, msg.ID)
		return effect(ctx, tx, msg)
	}, inbox.Config{})

	var wg sync.WaitGroup
	process := func(id, key string) {
		outcome, err := in.Process(t.Context(), &handler.Message{ID: id, Key: []byte(key)})
		require.NoError(t, err)
		require.Equal(t, handler.Processed, outcome)
	}
	wg.Go(func() { process("a1", "a") })
	<-firstFailed
	wg.Go(func() { process("a2", "a") })
	require.Eventually(t, func() bool { return in.Stats().Waiting == 1 }, deadline, tick)
	process("b1", "b") // finishes while a1 and a2 wait
	close(release)
	wg.Wait()

	require.Equal(t, []string{"b1", "a1", "a2"}, ran)
}

// A panic in an observer leaked the claim's connection with an open
// transaction. In Run it crashed the process.
func TestProcess_ObserverPanics(t *testing.T) {
	t.Parallel()

	b, log := setup(t), &testkit.Log{}
	in := b.Inbox(t, effect, inbox.Config{
		Observer: inbox.ObserverFunc(func(context.Context, inbox.Event) { panic("POST https://metrics.example/push?key=secret") }),
		Logger:   log.Logger(slog.LevelError),
	})

	outcome, err := in.Process(t.Context(), message("evt_1"))

	require.NoError(t, err)
	require.Equal(t, handler.Processed, outcome)
	require.Zero(t, b.Pool.Stat().AcquiredConns())
	require.True(t, log.Has("observer panicked", "https://metrics.example"))
	require.NotContains(t, log.String(), "key=secret")
}

// A value that Prepare keeps reaches the handler of the same attempt only.
func TestPrepare_KeepsForTheHandler(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var seen []any
	prepare := func(ctx context.Context, msg *handler.Message) error {
		cause := handler.CauseFrom(ctx)
		require.Nil(t, cause.Kept(), "value from an earlier attempt")
		if cause.Attempt < 3 {
			cause.Keep(fmt.Sprintf("%s, attempt %d", msg.ID, cause.Attempt))
		}
		return nil
	}
	in := b.InboxOn(t, b.Pool, "shipping", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		cause := handler.CauseFrom(ctx)
		seen = append(seen, cause.Kept())
		if cause.Attempt < 3 {
			return errors.New("not yet")
		}
		return effect(ctx, tx, msg)
	}, inbox.Config{Prepare: prepare})

	outcome, err := in.Process(t.Context(), message("evt_1"))
	require.NoError(t, err)
	require.Equal(t, handler.Processed, outcome)
	require.Equal(t, []any{"evt_1, attempt 1", "evt_1, attempt 2", nil}, seen)
}

// An event written in a handler commits with its message and records it as the
// cause. A failed attempt leaves no event and does not call AfterCommit.
func TestProcess_WritesEvents(t *testing.T) {
	t.Parallel()

	b := setup(t)
	woken, attempts := 0, 0
	writer := outbox.NewWriter(b.Schema).AfterCommit(func() { woken++ })
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		err := writer.Write(ctx, tx, outbox.Event{AggregateType: "order", AggregateID: "1", Type: "OrderPaid"})
		attempts++
		if attempts == 1 {
			err = errors.New("once more")
		}
		return err
	}, inbox.Config{})

	for range 2 {
		_, err := in.Process(t.Context(), message("evt_1"))
		require.NoError(t, err)
	}

	require.Equal(t, 2, attempts)
	require.Equal(t, 1, woken)
	var events int
	var causation, correlation, source string
	require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT count(*), min(causation_id), min(correlation_id), min(source) FROM outbox`).
		Scan(&events, &causation, &correlation, &source))
	require.Equal(t, []any{1, "evt_1", "evt_1", "shipping"}, []any{events, causation, correlation, source})
}

// A panic in an AfterCommit callback does not change the outcome.
func TestProcess_AfterCommitPanics(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		handler.CauseFrom(ctx).AfterCommit(func() { panic("no") })
		return effect(ctx, tx, msg)
	}, inbox.Config{})

	outcome, err := in.Process(t.Context(), message("evt_1"))

	require.NoError(t, err)
	require.Equal(t, handler.Processed, outcome)
	require.Equal(t, 1, b.Effects(t, "evt_1"))
}

// A trigger dropped the claim's row, and the message was acknowledged as a
// duplicate. Every way into the engine returns an error instead.
func TestNoRecord_ClaimIsDropped(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	drop := b.trigger(t, `TRIGGER filter BEFORE INSERT ON processed_messages`, `RETURN NULL`)
	msg := keyed("evt_1", "k")
	for _, ordering := range []inbox.Ordering{inbox.BestEffort, inbox.Strict} {
		in := b.Inbox(t, effect, inbox.Config{Ordering: ordering})
		_, err := in.Process(t.Context(), msg)
		require.ErrorIs(t, err, dedup.ErrNoRecord)
		_, err = in.Process(t.Context(), message(""))
		require.ErrorIs(t, err, dedup.ErrNoRecord)
		_, err = in.Store(t.Context(), msg)
		require.ErrorIs(t, err, dedup.ErrNoRecord)
		_, err = in.StoreAll(t.Context(), []*handler.Message{msg})
		require.ErrorIs(t, err, dedup.ErrNoRecord)
		require.ErrorIs(t, pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error {
			_, err := in.StoreTx(t.Context(), tx, msg)
			return err
		}), dedup.ErrNoRecord)
	}
	drop()
	requireOutcome(t, b.Inbox(t, effect, inbox.Config{Ordering: inbox.Strict}), msg, handler.Processed)
}

// A trigger dropped the claim of a stored message, which then waited silently
// for lease after lease. The poller pauses with an error until the trigger is gone.
func TestNoRecord_ClaimOfAStoredMessageIsDropped(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, effect, inbox.Config{Ordering: inbox.ViaInbox})
	requireOutcome(t, in, message("evt_1"), handler.Stored)
	drop := b.trigger(t, `TRIGGER filter BEFORE INSERT ON processed_messages`, `RETURN NULL`)
	works(t, in)

	require.Eventually(t, func() bool { return len(b.Events.Kinds(inbox.Paused)) > 0 }, deadline, tick)
	require.ErrorIs(t, b.Events.Kinds(inbox.Paused)[0].Err, dedup.ErrNoRecord)
	drop()
	require.Eventually(t, func() bool { return in.Stats().Processed == 1 }, deadline, tick)
}

// A trigger dropped the row in the inbox, and the claim was committed
// without the message. Store and StoreAll write a dead letter.
func TestNoRecord_StoredRowIsDropped(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.trigger(t, `TRIGGER filter BEFORE INSERT ON inbox_messages`, `RETURN NULL`)
	in := b.Inbox(t, effect, inbox.Config{})

	outcomes, err := in.StoreAll(t.Context(), []*handler.Message{message("evt_1")})
	require.NoError(t, err)
	outcome, err := in.Store(t.Context(), message("evt_2"))
	require.NoError(t, err)

	require.Equal(t, []handler.Outcome{handler.Dead, handler.Dead}, append(outcomes, outcome))
	letters := b.Letters(t)
	require.Len(t, letters, 2)
	for _, letter := range letters {
		require.Contains(t, letter.Errors[0], "a trigger on inbox_messages dropped")
	}
}
