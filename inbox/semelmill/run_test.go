package semelmill_test

import (
	"context"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/semelmill"
)

const holdsMessage = "retrying it inside the middleware"

// blocking returns a handler that runs until release is closed or its context ends. It sends the
// context of each attempt to running.
func blocking() (h message.HandlerFunc, running <-chan context.Context, release chan<- struct{}) {
	contexts, released := make(chan context.Context, 10), make(chan struct{}) // more than the attempts of a message
	return func(m *message.Message) ([]*message.Message, error) {
		contexts <- m.Context()
		select {
		case <-released:
			return nil, nil
		case <-m.Context().Done():
			return nil, context.Cause(m.Context())
		}
	}, contexts, released
}

// NATS stops waiting after 30 s, and without ManualAck then acknowledges. The message must still take effect.
func TestRun_HoldsMessagesBeyondTheSubscribersDeadline(t *testing.T) {
	t.Parallel()

	b := setup(t, semelmill.Config{}, inbox.Config{})
	b.wrap(nil)
	b.run()
	b.requireAcknowledged(newMessage("before", nil))

	b.downtime.Each(b.in, func(cause string, end func()) {
		answer, giveUp := b.deliver(newMessage(cause, nil))
		b.awaitLog("message_id=" + cause)
		giveUp()
		requireUnanswered(t, answer)
		end()

		require.NoError(t, await(t, answer))
		require.Equal(t, 1, b.Effects(t, cause))
		require.Len(t, b.log.Lines(holdsMessage, "message_id="+cause), 1)
	})
}

// A cancelled attempt does not count. If the subscriber's deadline cancelled it, the message would return for ever.
func TestRun_HangingHandlerMakesADeadLetter(t *testing.T) {
	t.Parallel()

	b := setup(t, semelmill.Config{}, inbox.Config{HandlerTimeout: time.Second, QuickAttempts: 2})
	h, _, _ := blocking()
	b.wrap(h)
	b.run()
	b.awaitStart()

	answer, giveUp := b.deliver(newMessage("a", nil))
	giveUp()

	require.NoError(t, await(t, answer))
	require.Len(t, b.Letters(t), 1)
}

// awaitStart waits until Run has begun. A message without an id reaches no handler, and its letter is deleted.
func (b *testBundle) awaitStart() {
	b.requireAcknowledged(newMessage("", nil))
	b.Exec(b.t, `DELETE FROM dead_letters`)
}

func TestRun_LetsHandlersFinish(t *testing.T) {
	t.Parallel()

	b := setup(t, semelmill.Config{DrainTimeout: time.Hour}, inbox.Config{})
	h, running, release := blocking()
	b.wrap(h)
	stop := b.run()
	answer, giveUp := b.deliver(newMessage("a", nil))
	await(t, running)

	giveUp()
	stopped := inBackground(stop)
	requireUnanswered(t, stopped)
	close(release)

	require.NoError(t, await(t, stopped))
	require.Equal(t, 1, b.Effects(t, "a"))
	require.NoError(t, await(t, answer))
}

func TestRun_CancelsHandlersAfterDrainTimeout(t *testing.T) {
	t.Parallel()

	b := setup(t, semelmill.Config{DrainTimeout: time.Millisecond}, inbox.Config{HandlerTimeout: time.Hour, QuickAttempts: 1})
	h, running, _ := blocking()
	b.wrap(h)
	stop := b.run()
	answer, giveUp := b.deliver(newMessage("a", nil))
	ctx := await(t, running)

	giveUp()
	require.NoError(t, stop())

	require.ErrorIs(t, context.Cause(ctx), inbox.ErrDraining)
	require.ErrorIs(t, await(t, answer), context.Canceled)
	require.Zero(t, b.Effects(t, "a"))
	require.Empty(t, b.Letters(t))
}

// A router that outlives the bridge would get a returned message again at once, until a quorum queue drops it.
func TestRun_ReturnsMessagesOnlyToAStoppedSubscriber(t *testing.T) {
	t.Parallel()

	b := setup(t, semelmill.Config{DrainTimeout: time.Hour}, inbox.Config{})
	b.wrap(nil)
	stop := b.run()
	endOutage := b.downtime.Outage()
	held, giveUpHeld := b.deliver(newMessage("held", nil))
	b.awaitLog(holdsMessage)

	require.NoError(t, stop())
	endOutage()
	late, giveUpLate := b.deliver(newMessage("late", nil))
	requireUnanswered(t, held)
	requireUnanswered(t, late)
	giveUpHeld()
	giveUpLate()

	require.ErrorIs(t, await(t, held), context.Canceled)
	require.ErrorIs(t, await(t, late), context.Canceled)
	require.Len(t, b.log.Lines("returning it to the Watermill subscriber"), 2)
	require.Zero(t, b.Count(t, `SELECT count(*) FROM effects`))
}
