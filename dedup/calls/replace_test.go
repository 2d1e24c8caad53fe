package calls_test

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
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/callstore"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// booking is a consumer that writes the result of its call to the table effects.
type booking struct {
	*testBundle
	*inbox.Inbox

	// afterCall runs between the call and the handler's transaction, and inHandler inside that transaction.
	afterCall, inHandler func(context.Context) error
}

func newBooking(t *testing.T) *booking {
	t.Helper()
	nothing := func(context.Context) error { return nil }
	b := &booking{testBundle: setupEngine(t), afterCall: nothing, inHandler: nothing}
	lose := func(context.Context, string) ([]byte, error) { return nil, errReset }
	var err error
	b.Inbox, err = inbox.New(b.Pool, consumer, handler.Prepared(
		func(ctx context.Context, _ invoice, msg *handler.Message) ([]byte, error) {
			result, err := b.ledger.Do(ctx, msg, step, lose, calls.Options{KeyTTL: calls.NoKeys})
			if err != nil {
				return nil, err
			}
			return result, b.afterCall(ctx)
		},
		func(ctx context.Context, tx pgx.Tx, _ invoice, result []byte, msg *handler.Message) error {
			_, err := tx.Exec(ctx, `INSERT INTO effects VALUES ($1)`, msg.ID+" "+string(result))
			return errors.Join(err, b.inHandler(ctx))
		},
	), inbox.Config{Schema: b.Schema, QuickDelay: time.Millisecond, Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	return b
}

// enterWrong makes a message an open dead letter, whose call has the operator's result "wrong".
func (b *booking) enterWrong(t *testing.T, id string) {
	t.Helper()
	outcome, err := b.Process(t.Context(), &handler.Message{ID: id, Payload: []byte(`{"Cents":30}`)})
	require.NoError(t, err)
	require.Equal(t, handler.Dead, outcome)
	b.exec(t, `UPDATE calls SET deadline = now()`)
	require.True(t, b.enter(t, id, "wrong"))
}

// enter reports whether the call of a message has accepted the result.
func (b *booking) enter(t *testing.T, id, result string) bool {
	ref := callstore.Ref{ConsumerID: dedup.ConsumerID(consumer), MessageID: dedup.MessageID(id), Step: step}
	changed, err := b.store().Resolve(t.Context(), b.Pool, callstore.Resolution{Decision: callstore.WasDone, Result: []byte(result), By: "ann"}, ref)
	if err != nil {
		t.Error(err)
	}
	return len(changed) == 1
}

func (b *booking) booked(t *testing.T) []string {
	t.Helper()
	rows, _ := b.Pool.Query(t.Context(), `SELECT * FROM effects`)
	effects, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	return effects
}

// An operator replaces a result after a handler has read it, and before that handler commits.
// The replacement is refused at once, even if the message's lease has expired, and also after the commit.
func TestReplace_WhileTheMessageRuns(t *testing.T) {
	t.Parallel()

	b := newBooking(t)
	b.enterWrong(t, "evt_1")
	var accepted []bool
	b.afterCall = func(context.Context) error {
		accepted = append(accepted, b.enter(t, "evt_1", "right"))
		b.exec(t, `UPDATE inbox_messages SET ready_at = now()`)
		return nil
	}
	b.inHandler = func(context.Context) error {
		accepted = append(accepted, b.enter(t, "evt_1", "right"))
		return nil
	}

	_, err := b.Replay(t.Context(), 1)

	require.NoError(t, err)
	require.Equal(t, []bool{false, false, false}, append(accepted, b.enter(t, "evt_1", "right")))
	require.Equal(t, []string{"evt_1 wrong"}, b.booked(t))
}

// A process reads a result and freezes until its lease has expired, so an operator can replace that result.
// When the process continues, it must not commit the old one.
func TestReplace_WhileAProcessIsFrozen(t *testing.T) {
	t.Parallel()

	b := newBooking(t)
	b.enterWrong(t, "evt_1")
	var accepted bool
	b.afterCall = func(context.Context) error {
		if !accepted {
			b.exec(t, `UPDATE inbox_messages SET ready_at = now()`)
			accepted = b.enter(t, "evt_1", "right")
		}
		return nil
	}

	_, err := b.Replay(t.Context(), 1)
	require.NoError(t, err)
	require.True(t, accepted)
	require.Empty(t, b.booked(t))

	_, err = b.Replay(t.Context(), 1)
	require.NoError(t, err)
	require.Equal(t, []string{"evt_1 right"}, b.booked(t))
}

// Each of many messages is replayed while an operator replaces its result, beside running workers.
// Its handler commits the new result exactly if the replacement was accepted.
func TestReplace_RacesWithTheCommit(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const messages = 40
	b := newBooking(t)
	for n := range messages {
		b.enterWrong(t, fmt.Sprint("evt_", n))
	}
	ended := make(chan error, 1)
	go func() { ended <- b.Work(t.Context()) }()
	t.Cleanup(func() { require.NoError(t, <-ended) })

	var want []string
	for n := range messages {
		id, replayed := fmt.Sprint("evt_", n), make(chan error, 1)
		go func() {
			if n%2 == 0 {
				replayed <- inboxstore.New(b.Schema).Replay(t.Context(), b.Pool, int64(n+1), "ben")
				return
			}
			_, err := b.Replay(t.Context(), int64(n+1))
			replayed <- err
		}()
		last := "wrong"
		for try := range 5 {
			if result := fmt.Sprint("right-", try); b.enter(t, id, result) {
				last = result
			}
		}
		require.NoError(t, <-replayed)
		want = append(want, id+" "+last)
	}

	testkit.Await(t, "all messages", func() bool { return len(b.booked(t)) == messages })
	require.ElementsMatch(t, want, b.booked(t))
}

// A handler passes an operator's result on to a second call, and then fails. The result can be replaced only if
// that call has had no effect, whether or not the message was discarded and reopened since.
func TestReplace_AfterALaterCall(t *testing.T) {
	t.Parallel()

	for name, answer := range map[string]error{"Done": nil, "Refused": handler.Permanent(errReset)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := newBooking(t)
			b.enterWrong(t, "evt_1")
			b.afterCall = func(ctx context.Context) error {
				capture := func(context.Context, string) ([]byte, error) { return nil, answer }
				_, _ = b.ledger.Do(ctx, &handler.Message{ID: "evt_1"}, "capture", capture, calls.Options{KeyTTL: hour})
				return handler.Permanent(errReset)
			}
			_, err := b.Replay(t.Context(), 1)
			require.NoError(t, err)
			letters := inboxstore.New(b.Schema)
			require.NoError(t, letters.Discard(t.Context(), b.Pool, 1, "ann"))
			require.NoError(t, letters.Reopen(t.Context(), b.Pool, 1, "ann"))

			require.Equal(t, answer != nil, b.enter(t, "evt_1", "right"))
		})
	}
}
