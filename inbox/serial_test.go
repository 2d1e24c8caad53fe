package inbox_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/transports/memory"
)

func serialConfig(attempts int) inbox.Config {
	return inbox.Config{Serial: true, MaxBatch: 1, Retry: inbox.Retry{Attempts: attempts, Delay: time.Millisecond, MaxDelay: 5 * time.Millisecond}}
}

// runLog is a handler that notes each of its runs.
type runLog struct {
	// fail returns the error of a message's n-th run.
	fail func(id string, n int) error

	mu  sync.Mutex // guards ids
	ids []string
}

func (l *runLog) handle(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	l.mu.Lock()
	l.ids = append(l.ids, msg.ID)
	l.mu.Unlock()
	own := slices.DeleteFunc(l.runs(), func(id string) bool { return id != msg.ID })
	if err := l.fail(msg.ID, len(own)); err != nil {
		return err
	}
	return inboxkit.Effect(ctx, tx, msg)
}

func (l *runLog) runs() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.ids)
}

// stuckForAnHour fails the message "stuck", and asks for a delay that no test awaits.
func stuckForAnHour(id string, _ int) error {
	if id == "stuck" {
		return handler.RetryAfter(time.Hour, errors.New("permission denied"))
	}
	return nil
}

func startSerial(t *testing.T, in *inbox.Inbox) (*inboxkit.Scripted, handler.Sink) {
	t.Helper()
	source := inboxkit.NewScripted()
	inboxkit.Runs(t, in, source)
	return source, <-source.Sink
}

// With one worker, the keys took turns, and passed a message that waited for its next attempt.
func TestSerial_KeepsTheOrderReceived(t *testing.T) {
	t.Parallel()

	for name, pass := range map[string]func(*testing.T, *inbox.Inbox, []*handler.Message){
		"Run": func(t *testing.T, in *inbox.Inbox, msgs []*handler.Message) {
			queue := memory.NewQueue("transfers")
			require.NoError(t, errors.Join(queue.Publish(t.Context(), msgs)...))
			inboxkit.Runs(t, in, memory.NewSource(queue))
		},
		"ProcessBatch": func(t *testing.T, in *inbox.Inbox, msgs []*handler.Message) { inboxkit.ProcessAll(t, in, msgs...) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			failures := map[string]int{"a2": 4, "poison": 99}
			b, log := setup(t), &runLog{fail: func(id string, n int) error {
				if n <= failures[id] {
					return errors.New("permission denied")
				}
				return nil
			}}
			in := b.Inbox(t, log.handle, serialConfig(5))

			pass(t, in, []*handler.Message{
				keyed("a1", "a"), keyed("a2", "a"), keyed("b1", "b"), message("keyless"), keyed("a1", "a"), keyed("poison", "c"), keyed("b2", "b"),
			})

			testkit.AwaitCount(t, "processed messages", 5, func() int64 { return in.Stats().Processed })
			require.Equal(t, []string{"a1", "a2", "a2", "a2", "a2", "a2", "b1", "keyless", "poison", "poison", "poison", "poison", "poison", "b2"}, log.runs())
			letters := b.Letters(t)
			require.Len(t, letters, 1)
			require.Equal(t, dlq.Exhausted, letters[0].Reason)
			require.Equal(t, "c", string(letters[0].Message.Key))
		})
	}
}

// The attempts of a serial consumer happen in memory. The quick delays must not replace the user's settings there.
func TestSerial_ObeysRetry(t *testing.T) {
	t.Parallel()

	for name, tt := range map[string]struct {
		retry, own inbox.Retry
		dies       bool
	}{
		"Delay":   {retry: inbox.Retry{Attempts: 2, Delay: 300 * inboxkit.Day}},
		"MaxAge":  {retry: inbox.Retry{Attempts: 1 << 30, MaxAge: 20 * time.Millisecond}, dies: true},
		"RetryOf": {retry: inbox.Retry{Attempts: 1 << 30}, own: inbox.Retry{Attempts: 2, Delay: time.Millisecond}, dies: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			var log testkit.Log
			b := setup(t)
			in, err := inbox.New(b.Pool, "shipping", func(context.Context, pgx.Tx, *handler.Message) error { return errors.New("denied") }, inbox.Config{
				Schema: b.Schema, Serial: true, Retry: tt.retry, RetryOf: func(error) inbox.Retry { return tt.own }, Logger: log.Logger(slog.LevelWarn),
			})
			require.NoError(t, err)
			source, sink := startSerial(t, in)

			require.NoError(t, sink.Deliver(t.Context(), source.Delivery(message("m"), nil)))

			isDead := func() bool { return in.Stats().Dead == 1 }
			testkit.Await(t, "a warning", func() bool { return isDead() || len(log.Lines("all later messages are blocked")) > 0 })
			if tt.dies {
				testkit.Await(t, "a dead letter", isDead)
			} else {
				testkit.Never(t, "a dead letter", 200*time.Millisecond, isDead)
			}
			require.Zero(t, in.Stats().Stored)
		})
	}
}

// A deploy may bring the mend for a failing message, so the shutdown must not wait for its next attempt.
func TestSerial_ShutdownReturnsTheWaitingMessages(t *testing.T) {
	t.Parallel()

	b, log, cfg := setup(t), &runLog{fail: stuckForAnHour}, serialConfig(2)
	cfg.DrainTimeout = time.Hour
	in, source := b.Inbox(t, log.handle, cfg), newScripted()
	r := start(t, in, source)
	require.NoError(t, r.Sink.Deliver(t.Context(), source.Delivery(keyed("stuck", "a"), nil)))
	require.NoError(t, r.Sink.Deliver(t.Context(), source.Delivery(keyed("next", "b"), nil)))
	inboxkit.AwaitHeld(t, in, 2)

	r.Stop()

	require.NoError(t, r.Wait(t))
	require.Equal(t, []string{"stuck"}, log.runs())
	require.Equal(t, inbox.ErrDraining.Error(), source.Answer("stuck"))
	require.Equal(t, inbox.ErrDraining.Error(), source.Answer("next"))
}

// RabbitMQ takes a delivery back after 30 minutes. If its attempts began again each time, it would stop the consumer for ever.
func TestSerial_AttemptsOutlastARedelivery(t *testing.T) {
	t.Parallel()

	b, log, revoked := setup(t), &runLog{fail: stuckForAnHour}, make(chan struct{})
	in := b.Inbox(t, log.handle, serialConfig(2))
	source, sink := startSerial(t, in)
	require.NoError(t, sink.Deliver(t.Context(), source.Delivery(message("stuck"), revoked)))
	require.NoError(t, sink.Deliver(t.Context(), source.Delivery(message("next"), revoked)))
	inboxkit.AwaitHeld(t, in, 2)
	close(revoked)
	inboxkit.AwaitHeld(t, in, 0)

	require.NoError(t, sink.Deliver(t.Context(), source.Delivery(message("stuck"), nil)))

	testkit.AwaitCount(t, "dead letters", 1, func() int64 { return in.Stats().Dead })
	require.Equal(t, []string{"stuck", "stuck"}, log.runs())
}

// The broker would drop the messages behind a failing one. They lose their place instead, and the log says so.
func TestSerial_StoresNearTheDeliveryLimit(t *testing.T) {
	t.Parallel()

	var warnings testkit.Log
	b, log, cfg := setup(t), &runLog{fail: stuckForAnHour}, serialConfig(2)
	cfg.Logger = warnings.Logger(slog.LevelWarn)
	in := b.Inbox(t, log.handle, cfg)
	source, sink := startSerial(t, in)
	require.NoError(t, sink.Deliver(t.Context(), source.Delivery(message("stuck"), nil)))

	for _, msg := range []*handler.Message{keyed("a1", "a"), message("keyless")} {
		d := source.Delivery(msg, nil)
		d.NearLimit = true
		require.NoError(t, sink.Deliver(t.Context(), d))
		require.Equal(t, "settled", source.Answer(msg.ID))
	}

	testkit.AwaitCount(t, "processed messages", 2, func() int64 { return in.Stats().Processed })
	require.Len(t, warnings.Lines("later messages may be processed before it", "delivery limit"), 1)
}

// A stored message waited in memory for its attempts. The rows behind it filled the poller, so no replay
// or timer ran, and its own row showed no error.
func TestSerial_FailedRowWaitsInTheInbox(t *testing.T) {
	t.Parallel()

	b, log := setup(t), &runLog{fail: stuckForAnHour}
	in := b.Inbox(t, log.handle, serialConfig(2))
	_, err := in.StoreAll(t.Context(), []*handler.Message{keyed("stuck", "a"), keyed("a1", "a"), keyed("a2", "a"), keyed("b1", "b")})
	require.NoError(t, err)

	inboxkit.Works(t, in)

	testkit.AwaitCount(t, "processed messages", 3, func() int64 { return in.Stats().Processed })
	require.Equal(t, []string{"stuck", "a1", "a2", "b1"}, log.runs())
	require.Equal(t, 1, b.Count(t, `SELECT attempts FROM inbox_messages`))
}

// A replay has no place to keep. If it fails, it waits in the inbox and holds up no other message.
func TestSerial_FailedReplayIsStored(t *testing.T) {
	t.Parallel()

	b, log := setup(t), &runLog{fail: stuckForAnHour}
	inboxkit.RequireOutcome(t, b.Inbox(t, log.handle, serialConfig(1)), message("stuck"), handler.Dead)
	ctx, cancel := context.WithTimeout(t.Context(), inboxkit.Deadline)
	defer cancel()

	outcome, err := b.Inbox(t, log.handle, serialConfig(2)).Replay(ctx, b.Letters(t)[0].ID)

	require.NoError(t, err)
	require.Equal(t, handler.Stored, outcome)
}

func TestSerial_RefusesConflictingSettings(t *testing.T) {
	t.Parallel()

	b := setup(t)
	for want, change := range map[string]func(*inbox.Config){
		"without Retry.Attempts": func(c *inbox.Config) { c.Retry.Attempts = 0 },
		"Workers is 2":           func(c *inbox.Config) { c.Workers = 2 },
		"MaxBatch is 2":          func(c *inbox.Config) { c.MaxBatch = 2 },
		"Ordering is strict":     func(c *inbox.Config) { c.Ordering = inbox.Strict },
		"Held is HeldInInbox":    func(c *inbox.Config) { c.Held = inbox.HeldInInbox },
		"repeatable read":        func(c *inbox.Config) { c.TxOptions.IsoLevel = pgx.RepeatableRead },
	} {
		cfg := serialConfig(1)
		change(&cfg)
		_, err := inbox.New(b.Pool, "shipping", effect, cfg)
		require.ErrorContains(t, err, want)
	}
	for level, want := range map[string]error{"repeatable read": inbox.ErrIsolation, "serializable": nil} {
		pool := b.PoolWith(t, map[string]string{"default_transaction_isolation": level})
		_, err := b.InboxOn(t, pool, "shipping", effect, serialConfig(1)).Process(t.Context(), message(level))
		require.ErrorIs(t, err, want)
	}
}
