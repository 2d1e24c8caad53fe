package inbox_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestReplay(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var r inboxkit.Refusing
	in := b.Inbox(t, r.Handle, inbox.Config{})
	_, err := in.Process(t.Context(), message("evt_1"))
	require.NoError(t, err)
	id := b.Letters(t)[0].ID

	outcome, err := in.Replay(t.Context(), id)
	require.NoError(t, err)
	require.Equal(t, handler.Dead, outcome, "it fails again")
	letters := b.Letters(t)
	require.Len(t, letters, 1, "the same dead letter")
	require.Equal(t, dlq.Open, letters[0].State)
	require.Equal(t, 2, letters[0].Attempts)
	require.Zero(t, b.Effects(t, "evt_1"))

	r.Fixed.Store(true)
	outcome, err = in.Replay(t.Context(), id)
	require.NoError(t, err)
	require.Equal(t, handler.Processed, outcome)
	require.Equal(t, dlq.Resolved, b.Letters(t)[0].State)
	require.Equal(t, 1, b.Effects(t, "evt_1"))

	_, err = in.Replay(t.Context(), id)
	require.ErrorIs(t, err, inbox.ErrNoDeadLetter)
	outcome, err = in.Process(t.Context(), message("evt_1"))
	require.NoError(t, err)
	require.Equal(t, handler.Duplicate, outcome, "a late redelivery")
	require.Equal(t, 1, b.Effects(t, "evt_1"))
}

// Concurrent replays in two processes have one effect.
func TestReplay_Twice(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var r inboxkit.Refusing
	one := b.Inbox(t, r.Handle, inbox.Config{})
	two := b.Inbox(t, r.Handle, inbox.Config{})
	_, err := one.Process(t.Context(), message("evt_1"))
	require.NoError(t, err)
	id := b.Letters(t)[0].ID
	r.Fixed.Store(true)

	outcomes := make(chan handler.Outcome, 20)
	var wg sync.WaitGroup
	for i := range 20 {
		in := one
		if i%2 == 1 {
			in = two
		}
		wg.Go(func() {
			outcome, err := in.Replay(t.Context(), id)
			if errors.Is(err, inbox.ErrNoDeadLetter) { // already resolved by another replay
				outcome, err = handler.Duplicate, nil
			}
			require.NoError(t, err)
			outcomes <- outcome
		})
	}
	wg.Wait()
	close(outcomes)
	counts := map[handler.Outcome]int{}
	for outcome := range outcomes {
		counts[outcome]++
	}
	require.Equal(t, map[handler.Outcome]int{handler.Processed: 1, handler.Duplicate: 19}, counts)
	require.Equal(t, 1, b.Effects(t, "evt_1"))
}

// By replaying a mismatch, an operator chooses to handle the second payload
// too.
func TestReplay_Mismatch(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, effect, inbox.Config{})
	_, err := in.Process(t.Context(), message("evt_1"))
	require.NoError(t, err)
	other := message("evt_1")
	other.Payload = []byte(`{"id":2}`)
	_, err = in.Process(t.Context(), other)
	require.NoError(t, err)
	id := b.Letters(t)[0].ID

	outcome, err := in.Replay(t.Context(), id)

	require.NoError(t, err)
	require.Equal(t, handler.Processed, outcome)
	require.Equal(t, 2, b.Effects(t, "evt_1"))
	require.Equal(t, dlq.Resolved, b.Letters(t)[0].State)
	_, err = in.Replay(t.Context(), id)
	require.ErrorIs(t, err, inbox.ErrNoDeadLetter)
}

// A message without a usable id is replayed under the id of its dead letter.
func TestReplay_BadID(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, effect, inbox.Config{})
	msg := message("")
	msg.Origin.Topic = "payments"
	_, err := in.Process(t.Context(), msg)
	require.NoError(t, err)

	outcome, err := in.Replay(t.Context(), b.Letters(t)[0].ID)
	require.NoError(t, err)
	require.Equal(t, handler.Processed, outcome)

	requireOutcome(t, in, msg, handler.Dead) // it may be a new message with the same body
	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM effects`))
}

func TestReplay_Refused(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var r inboxkit.Refusing
	in := b.Inbox(t, r.Handle, inbox.Config{})
	_, err := in.Process(t.Context(), message("evt_1"))
	require.NoError(t, err)
	id := b.Letters(t)[0].ID

	t.Run("NoSuchID", func(t *testing.T) {
		_, err := in.Replay(t.Context(), id+1000)
		require.ErrorIs(t, err, inbox.ErrNoDeadLetter)
	})
	t.Run("AnotherConsumers", func(t *testing.T) {
		_, err := b.InboxOn(t, b.Pool, "invoicing", effect, inbox.Config{}).Replay(t.Context(), id)
		require.ErrorIs(t, err, inbox.ErrNoDeadLetter)
		require.ErrorContains(t, err, `"shipping"`)
	})
	t.Run("Discarded", func(t *testing.T) {
		b.Exec(t, `UPDATE `+pgx.Identifier{b.Schema, "dead_letters"}.Sanitize()+` SET state = 'discarded', resolved_at = now() WHERE id = $1`, id)
		_, err := in.Replay(t.Context(), id)
		require.ErrorIs(t, err, inbox.ErrNoDeadLetter)
		require.ErrorContains(t, err, "discarded")
	})
}

// An operator replays a dead letter while a redelivery of it is in progress.
// The replay waits for that duplicate and then runs.
func TestReplay_WhileADuplicateIsInFlight(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var r inboxkit.Refusing
	inFlight, release := make(chan struct{}), make(chan struct{})
	var once atomic.Bool
	in := b.Inbox(t, r.Handle, inbox.Config{
		ID: func(msg *handler.Message) (string, error) { return msg.ID, nil },
		Observer: inbox.ObserverFunc(func(_ context.Context, e inbox.Event) {
			if e.Kind == inbox.Settled && e.Outcome == handler.Duplicate && !once.Swap(true) {
				close(inFlight)
				<-release
			}
		}),
	})
	_, err := in.Process(t.Context(), message("evt_1"))
	require.NoError(t, err)
	id := b.Letters(t)[0].ID
	r.Fixed.Store(true)

	var wg sync.WaitGroup
	wg.Go(func() {
		outcome, err := in.Process(t.Context(), message("evt_1"))
		require.NoError(t, err)
		require.Equal(t, handler.Duplicate, outcome)
	})
	<-inFlight
	wg.Go(func() {
		outcome, err := in.Replay(t.Context(), id)
		require.NoError(t, err)
		require.Equal(t, handler.Processed, outcome)
	})
	close(release)
	wg.Wait()
	require.Equal(t, 1, b.Effects(t, "evt_1"))
}

// An unresponsive database blocked a replay until the TCP timeout. A broken
// connection did not count as an outage, because its error has no SQLSTATE.
func TestReplay_DuringOutage(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, kind := range []string{"Silent", "Cut"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			proxy, pool := b.through(t, "")
			var r inboxkit.Refusing
			in := b.InboxOn(t, pool, "shipping", r.Handle, inbox.Config{StatementTimeout: testkit.ShortTimeout})
			_, err := in.Process(t.Context(), message("evt_1"))
			require.NoError(t, err)
			id := b.Letters(t)[0].ID

			proxy.BlackHole(true)
			proxy.Pause()
			if kind == "Cut" {
				proxy.Refuse(true)
				proxy.Resume()
				proxy.Cut()
			}
			ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
			defer cancel()
			_, err = in.Replay(ctx, id)
			require.ErrorIs(t, err, inbox.ErrOutage)

			proxy.Refuse(false)
			proxy.BlackHole(false)
			proxy.Cut()
			proxy.Resume()
			r.Fixed.Store(true)
			testkit.AwaitWithin(t, "a processed replay", deadline, func() bool {
				outcome, err := in.Replay(t.Context(), id)
				return err == nil && outcome == handler.Processed
			})
		})
	}
}

// dead makes n dead letters, and returns their ids.
func (b *testBundle) dead(t *testing.T, in *inbox.Inbox, n int) (ids []int64) {
	t.Helper()
	for i := range n {
		outcome, err := in.Process(t.Context(), message(fmt.Sprintf("evt_%d", i)))
		require.NoError(t, err)
		require.Equal(t, handler.Dead, outcome)
	}
	for _, l := range b.Letters(t) {
		ids = append(ids, l.ID)
	}
	return ids
}

// orderID is a Config.ID that reads the payload "order/details".
func orderID(msg *handler.Message) (string, error) {
	order, _, _ := strings.Cut(string(msg.Payload), "/")
	return order, nil
}

// A team set Config.ID because of a dead letter, and the producer sent the message
// again. The replay of the letter then added a second effect.
func TestReplay_AfterTheIDChanged(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	order := func(id string, origin handler.Origin) *handler.Message {
		return &handler.Message{ID: id, Key: []byte("k"), Payload: []byte("A-1/paid"), Origin: origin}
	}
	queue, log := handler.Origin{Transport: "rabbitmq", Topic: "orders"}, handler.Origin{Transport: "kafka", Position: "t/0/1"}
	noID := func(*handler.Message) (string, error) { return "", errors.New("no id") }
	tests := map[string]struct {
		msg           *handler.Message
		before, after inbox.Config
	}{
		"NoID":         {msg: order("", queue), after: inbox.Config{ID: orderID}},
		"Strict":       {msg: order("", queue), after: inbox.Config{ID: orderID, Ordering: inbox.Strict}},
		"Position":     {msg: order("", log), before: inbox.Config{BadID: inbox.BadIDRequire}, after: inbox.Config{ID: orderID}},
		"ByPosition":   {msg: order(" ", log), after: inbox.Config{BadID: inbox.BadIDPosition}},
		"FunctionGone": {msg: order("evt_1", queue), before: inbox.Config{ID: noID}},
		"OtherReason":  {msg: order("evt_1", queue), before: inbox.Config{MaxPayload: 1}, after: inbox.Config{ID: orderID}},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			for i, replayFirst := range []bool{false, true} {
				consumer := fmt.Sprint("shipping-", i)
				requireOutcome(t, b.InboxOn(t, b.Pool, consumer, effect, tt.before), tt.msg, handler.Dead)
				in := b.InboxOn(t, b.Pool, consumer, effect, tt.after)

				if replayFirst {
					inboxkit.RequireReplayed(t, in, b.Letters(t)[i].ID, handler.Processed)
					requireOutcome(t, in, tt.msg, handler.Duplicate)
				} else {
					requireOutcome(t, in, tt.msg, handler.Processed)
					inboxkit.RequireReplayed(t, in, b.Letters(t)[i].ID, handler.Duplicate)
				}

				require.Equal(t, i+1, b.Effects(t, tt.msg.ID))
				require.Equal(t, dlq.Resolved, b.Letters(t)[i].State)
				require.Zero(t, b.InboxRows(t))
			}
		})
	}
}

// A replay fails after its Prepare has called a provider. A resent copy must not
// call again under its own id, and the next replay must still run.
func TestReplay_FailsAfterTheIDChanged(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	msg := &handler.Message{Payload: []byte("A-1/paid")}
	requireOutcome(t, b.Inbox(t, effect, inbox.Config{}), msg, handler.Dead)
	id := b.Letters(t)[0].ID
	refuse := func(context.Context, *handler.Message) error { return handler.Permanent(errors.New("refused")) }
	inboxkit.RequireReplayed(t, b.Inbox(t, effect, inbox.Config{ID: orderID, Prepare: refuse}), id, handler.Dead)
	in := b.Inbox(t, effect, inbox.Config{ID: orderID})

	requireOutcome(t, in, msg, handler.Duplicate)
	require.NoError(t, inboxstore.New(b.Schema).Replay(t.Context(), b.Pool, id, "ann"))
	works(t, in)

	testkit.AwaitWithin(t, "a resolved letter", deadline, func() bool { return b.Letters(t)[0].State == dlq.Resolved })
	require.Equal(t, 1, b.Effects(t, ""))
}

// The message that arrived under the new id has other content than the dead letter.
// The operator learns that from the first replay, and decides with a second one.
func TestReplay_NewIDHasOtherContent(t *testing.T) {
	t.Parallel()

	b := setup(t)
	paid, shipped := &handler.Message{Payload: []byte("A-1/paid")}, &handler.Message{Payload: []byte("A-1/shipped")}
	requireOutcome(t, b.Inbox(t, effect, inbox.Config{}), paid, handler.Dead)
	in := b.Inbox(t, effect, inbox.Config{ID: orderID})
	requireOutcome(t, in, shipped, handler.Processed)
	requireOutcome(t, in, paid, handler.Mismatch)
	letters := b.Letters(t)

	inboxkit.RequireReplayed(t, in, letters[0].ID, handler.Dead)
	require.Equal(t, dlq.AmbiguousID, b.Letters(t)[0].Reason)
	inboxkit.RequireReplayed(t, in, letters[0].ID, handler.Processed)
	inboxkit.RequireReplayed(t, in, letters[1].ID, handler.Duplicate)

	require.Equal(t, 2, b.Effects(t, ""))
}

// A replay ran beside another message with its new id, whose record was then purged.
// A copy that arrived two days after the replay took effect again.
func TestReplay_KeepsTheRecordOfATakenNewID(t *testing.T) {
	t.Parallel()

	b := setup(t)
	paid, shipped := &handler.Message{Payload: []byte("A-1/paid")}, &handler.Message{Payload: []byte("A-1/shipped")}
	requireOutcome(t, b.Inbox(t, effect, inbox.Config{}), paid, handler.Dead)
	in := b.Inbox(t, effect, inbox.Config{ID: orderID})
	requireOutcome(t, in, shipped, handler.Processed)
	b.PassDays(t, 13)
	inboxkit.RequireReplayed(t, in, b.Letters(t)[0].ID, handler.Dead)
	inboxkit.RequireReplayed(t, in, b.Letters(t)[0].ID, handler.Processed)
	b.PassDays(t, 2)
	b.PurgeRecords(t)

	requireOutcome(t, in, paid, handler.Duplicate)

	require.Equal(t, 2, b.Effects(t, ""))
}

// A dead letter has neither the stable part of a webhook nor the payload before an edit.
// A copy that followed the replay became a mismatch, and the replay of that doubled the effect.
func TestReplay_NewIDKnowsTheContentAsReceived(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := map[string]struct {
		msg  *handler.Message
		edit string
	}{
		"Stable": {msg: &handler.Message{Payload: []byte("A-1/paid/pending=2"), Stable: []byte("A-1/paid")}},
		"Edited": {msg: &handler.Message{Payload: []byte("A-1/typo")}, edit: "A-1/paid"},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			requireOutcome(t, b.Inbox(t, effect, inbox.Config{}), tt.msg, handler.Dead)
			id := b.Letters(t)[0].ID
			if tt.edit != "" {
				require.NoError(t, dlqjobs.New(b.Schema).Edit(t.Context(), b.Pool, id, []byte(tt.edit), "ann"))
			}
			in := b.Inbox(t, effect, inbox.Config{ID: orderID})
			inboxkit.RequireReplayed(t, in, id, handler.Processed)

			requireOutcome(t, in, tt.msg, handler.Duplicate)
			requireOutcome(t, in, &handler.Message{Payload: []byte("A-1/shipped")}, handler.Mismatch)

			require.Equal(t, 1, b.Effects(t, ""))
		})
	}
}

// Two letters hold one message, and an operator discards the one that has the new id.
// The replay of the other must run, or the message would be lost.
func TestReplay_NewIDOfADiscardedCopy(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, resentWithID := range []bool{true, false} {
		b := setup(t)
		msg := &handler.Message{Payload: []byte("A-1/paid")}
		withoutID, failing := b.Inbox(t, effect, inbox.Config{}), b.Inbox(t, inboxkit.FailPermanently, inbox.Config{ID: orderID})
		requireOutcome(t, withoutID, msg, handler.Dead)
		if resentWithID {
			requireOutcome(t, failing, msg, handler.Dead)
		} else {
			requireOutcome(t, withoutID, msg, handler.Dead)
			inboxkit.RequireReplayed(t, failing, b.Letters(t)[1].ID, handler.Dead)
		}
		letters := b.Letters(t)
		require.NoError(t, inboxstore.New(b.Schema).Discard(t.Context(), b.Pool, letters[1].ID, "ann"))
		in := b.Inbox(t, effect, inbox.Config{ID: orderID})

		inboxkit.RequireReplayed(t, in, letters[0].ID, handler.Processed)

		requireOutcome(t, in, msg, handler.Duplicate)
		require.Equal(t, 1, b.Effects(t, ""))
	}
}
