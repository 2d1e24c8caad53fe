package inbox_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/transports/memory"
)

// stalling returns an inbox with short bounds, and a function that waits for a text in its log.
func (b *testBundle) stalling(t *testing.T, h handler.Func, cfg inbox.Config) (in *inbox.Inbox, awaitLog func(string)) {
	t.Helper()
	log := &lines{}
	cfg.Logger, cfg.OutageMaxDelay = slog.New(slog.NewTextHandler(log, nil)), 5*time.Millisecond
	in = b.inbox(t, h, cfg)
	inbox.StallAge(in, 100*time.Millisecond)
	return in, func(text string) {
		t.Helper()
		require.Eventually(t, func() bool { return log.has(text) }, 3*deadline, 10*tick, text)
	}
}

// runWith runs the inbox on a queue of these messages until the test ends.
func runWith(t *testing.T, in *inbox.Inbox, msgs ...*handler.Message) {
	t.Helper()
	queue := memory.NewQueue("payments")
	require.NoError(t, errors.Join(queue.Publish(t.Context(), msgs)...))
	done := make(chan error, 1)
	go func() { done <- in.Run(t.Context(), memory.NewSource(queue)) }()
	t.Cleanup(func() { require.NoError(t, <-done) })
}

// failsAtCommit makes the COMMIT of effects fail with an outage error.
func (b *testBundle) failsAtCommit(t *testing.T) (repair func()) {
	t.Helper()
	return b.trigger(t, `CONSTRAINT TRIGGER full_disk AFTER INSERT ON effects INITIALLY DEFERRED`, `RAISE 'tablespace is full' USING ERRCODE = 'disk_full'`)
}

// Case A2: the server ended a handler's idle session before every COMMIT, and
// the message ran forever. It becomes a dead letter, and its key continues.
func TestStalled_SessionEndsBeforeEveryCommit(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in, _ := b.stalling(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.ID != "idle" {
			return effect(ctx, tx, msg)
		}
		err := thenRuns(`SET LOCAL idle_in_transaction_session_timeout = 1`)(ctx, tx, msg)
		// Waits for the end of the session and drops the server's last message, as a
		// reset connection does. The COMMIT then fails without an SQLSTATE.
		_, _ = tx.Conn().PgConn().Frontend().Receive()
		return err
	}, inbox.Config{QuickAttempts: 1})

	runWith(t, in, keyed("idle", "k"), keyed("next", "k"))

	require.Equal(t, dlq.Exhausted, b.onlyLetter(t, "while the database was available: commit").Reason)
	require.Eventually(t, func() bool { return b.effects(t, "next") == 1 }, deadline, tick)
	require.Zero(t, b.effects(t, "idle"))
}

// Case A2: Process reported an outage for one message, and its caller
// redelivered it forever. The repeats of all calls count together.
func TestStalled_CallerRepeats(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.failsAtCommit(t)
	in, _ := b.stalling(t, effect, inbox.Config{})

	require.Eventually(t, func() bool {
		_, err := in.Process(t.Context(), message("evt_1"))
		return !errors.Is(err, inbox.ErrOutage)
	}, 3*deadline, tick)

	require.Equal(t, 3, b.onlyLetter(t, "tablespace is full").Attempts)
	require.GreaterOrEqual(t, len(b.events.kinds(inbox.Handled)), 3*20)
}

// Case A2: a handler answered "in flight" every time, and its message waited for
// ever. It becomes a dead letter.
func TestStalled_AlwaysInFlight(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in, _ := b.stalling(t, func(context.Context, pgx.Tx, *handler.Message) error {
		return handler.InFlight(errors.New("export is running"))
	}, inbox.Config{QuickAttempts: 1, Lease: 100 * time.Millisecond})

	runWith(t, in, message("evt_1"))

	b.onlyLetter(t, "export is running")
}

// Case A2: every COMMIT fails while the probe succeeds. Intake pauses, the log names
// the statement, and no message spends an attempt.
func TestStalled_ManyInARow(t *testing.T) {
	t.Parallel()

	b := setup(t)
	repair := b.failsAtCommit(t)
	in, awaitLog := b.stalling(t, effect, inbox.Config{QuickAttempts: 1})
	msgs := make([]*handler.Message, 12)
	for i := range msgs {
		msgs[i] = message(fmt.Sprint("evt_", i))
	}
	runWith(t, in, msgs...)

	awaitLog(`intake paused" consumer=shipping error="commit: ERROR: tablespace is full`)
	require.Eventually(t, func() bool { return in.Stats().Paused }, deadline, tick)
	repair()

	require.Eventually(t, func() bool { return in.Stats().Processed == 12 && !in.Stats().Paused }, deadline, tick)
	require.Zero(t, in.Stats().FailedAttempts)
}

// Case A2: a forgotten session held a message, which waited without a log line. The
// log names the session, and the message is handled when the session ends.
func TestStalled_HeldByAnotherSession(t *testing.T) {
	t.Parallel()

	for _, name := range []string{"LockTimeout", "Cancelled"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			holder, err := b.Pool.Begin(t.Context())
			require.NoError(t, err)
			defer func() { _ = holder.Rollback(t.Context()) }()
			cfg := inbox.Config{QuickAttempts: 1, LockTimeout: 20 * time.Millisecond}
			if name == "Cancelled" { // as with a statement_timeout below LockTimeout
				b.trigger(t, `TRIGGER wait BEFORE INSERT ON processed_messages`,
					`PERFORM pg_advisory_xact_lock(hashtext(TG_TABLE_SCHEMA || NEW.message_id)); RETURN NEW; EXCEPTION WHEN lock_not_available THEN RAISE query_canceled`)
			}
			_, err = dedup.NewStore(b.Schema).Claim(t.Context(), holder, "shipping", "evt_1")
			require.NoError(t, err)
			in, awaitLog := b.stalling(t, effect, cfg)
			runWith(t, in, message("evt_1"))

			awaitLog(fmt.Sprintf(`session="pid %d,`, holder.Conn().PgConn().PID()))
			require.NoError(t, holder.Rollback(t.Context()))

			require.Eventually(t, func() bool { return in.Stats().Processed == 1 }, deadline, tick)
			require.Zero(t, in.Stats().FailedAttempts)
		})
	}
}

// Case A2: the database refused one dead letter every time, and only a warning said
// so. An error names the message, which stays unacknowledged until it can be written.
func TestStalled_DeadLetterIsRefused(t *testing.T) {
	t.Parallel()

	b := setup(t)
	repair := b.trigger(t, `TRIGGER refuse BEFORE INSERT ON dead_letters`, `RAISE 'not here'`)
	in, awaitLog := b.stalling(t, effect, inbox.Config{MaxPayload: 1})
	runWith(t, in, message("evt_1"))

	awaitLog(`it stays unacknowledged" consumer=shipping message_id=evt_1`)
	repair()
	b.onlyLetter(t, "too large")
}

// Case A2: stalling messages filled a worker's window and looked like a common fault.
// The healthy message behind them is handled.
func TestStalled_HealthyMessageBehindMany(t *testing.T) {
	t.Parallel()

	const window = 10
	b := setup(t)
	b.failsAtCommit(t)
	in, _ := b.stalling(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.ID == fmt.Sprint(window) {
			return nil
		}
		return effect(ctx, tx, msg)
	}, inbox.Config{Ordering: inbox.ViaInbox, WorkAhead: window})
	for i := range window + 1 {
		requireOutcome(t, in, message(fmt.Sprint(i)), handler.Stored)
	}
	works(t, in)

	require.Eventually(t, func() bool { return in.Stats().Processed == 1 }, 3*deadline, tick)
}

// Case A2: a trigger kept a handled message in the inbox, which ran again silently
// with every lease. The log names the cause, and the repeats count.
func TestStalled_RowStaysInTheInbox(t *testing.T) {
	t.Parallel()

	for _, key := range []string{"k", ""} {
		b := setup(t)
		b.trigger(t, `TRIGGER keep BEFORE DELETE ON inbox_messages`, `RETURN NULL`)
		in, awaitLog := b.stalling(t, effect, inbox.Config{Ordering: inbox.ViaInbox, QuickAttempts: 1})
		requireOutcome(t, in, keyed("evt_1", key), handler.Stored)
		stop := works(t, in)

		awaitLog("kept its row")
		if key != "" { // without a key the dead letter needs the DELETE too
			b.onlyLetter(t, "kept its row")
		}
		stop()
		require.Zero(t, b.effects(t, "evt_1"))
	}
}
