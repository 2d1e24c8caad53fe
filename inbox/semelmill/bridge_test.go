package semelmill_test

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/ThreeDotsLabs/watermill/message/router/middleware"
	"github.com/ThreeDotsLabs/watermill/pubsub/gochannel"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/semelmill"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
)

func TestHandle_Results(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name        string
		then        message.HandlerFunc
		wantEffects int
		wantReasons []string
	}{
		{name: "Ack", wantEffects: 1, then: func(m *message.Message) ([]*message.Message, error) { m.Ack(); return nil, nil }},
		{name: "Nack", wantReasons: []string{"exhausted"}, then: func(m *message.Message) ([]*message.Message, error) { m.Nack(); return nil, nil }},
		{name: "Error", wantReasons: []string{"exhausted"}, then: func(*message.Message) ([]*message.Message, error) { return nil, errors.New("no stock") }},
		{name: "ReturnedMessages", wantReasons: []string{"permanent"}, then: message.PassthroughHandler},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t, semelmill.Config{}, inbox.Config{})
			b.wrap(tt.then)
			b.run()

			b.requireAcknowledged(newMessage("a", nil))

			require.Equal(t, tt.wantEffects, b.Effects(t, "a"))
			require.Equal(t, tt.wantReasons, b.reasons())
			require.Empty(t, b.log.String())
		})
	}
}

// A stored retry and a replay have no delivery. The handler must still get the message as it arrived.
func TestHandle_WithoutDelivery(t *testing.T) {
	t.Parallel()

	b := setup(t, semelmill.Config{}, inbox.Config{
		QuickAttempts: 1, Retry: inbox.Retry{Attempts: 2, Delay: time.Millisecond},
		Key: func(*handler.Message) []byte { return []byte("derived") },
	})
	sent := newMessage("a", message.Metadata{"tenant": "acme"})
	var attempts atomic.Int32
	b.wrap(func(m *message.Message) ([]*message.Message, error) {
		if !m.Equals(sent) {
			t.Errorf("the handler got %+v", m)
		}
		if attempts.Add(1) <= 2 {
			return nil, errors.New("no stock")
		}
		return nil, nil
	})
	b.run()

	b.requireAcknowledged(sent.Copy())
	inboxkit.Works(t, b.in)
	testkit.Await(t, "a dead letter", func() bool { return len(b.Letters(t)) == 1 })
	inboxkit.RequireReplayed(t, b.in, b.Letters(t)[0].ID, handler.Processed)

	require.Equal(t, 1, b.Effects(t, "a"))
}

// A service handles stored messages from its start, while its router still connects to the broker.
func TestHandle_WaitsForTheRouter(t *testing.T) {
	t.Parallel()

	bridge := semelmill.New(semelmill.Config{})
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	require.ErrorContains(t, bridge.Handle(ended, &handler.Message{}), "wait until a router starts the handler")

	result := inBackground(func() error { return bridge.Handle(t.Context(), &handler.Message{}) })
	requireUnanswered(t, result)
	errRan := errors.New("the handler ran")
	bridge.Middleware(func(*message.Message) ([]*message.Message, error) { return nil, errRan })

	require.ErrorIs(t, await(t, result), errRan)
}

// One handler is added four times to one queue, and each of the four gets a copy of every message.
// They share one call of Middleware, so each message has one effect.
func TestMiddleware_CompetingHandlers(t *testing.T) {
	t.Parallel()

	const handlers, messages = 4, 10
	b := setup(t, semelmill.Config{}, inbox.Config{})
	broker := gochannel.NewGoChannel(gochannel.Config{Persistent: true}, watermill.NopLogger{})
	for i := range messages {
		require.NoError(t, broker.Publish("orders", newMessage(strconv.Itoa(i), nil)))
	}
	router, err := message.NewRouter(message.RouterConfig{}, watermill.NopLogger{})
	require.NoError(t, err)
	b.wrap(nil)
	for i := range handlers {
		router.AddHandler("shipping-"+strconv.Itoa(i), "orders", broker, "", nil, b.wrapped)
	}

	stop := b.run()
	ended := inBackground(func() error { return router.Run(t.Context()) })
	testkit.Await(t, "all copies", func() bool { s := b.in.Stats(); return s.Processed+s.Duplicates == handlers*messages })

	require.NoError(t, errors.Join(stop(), router.Close(), await(t, ended), broker.Close()))
	require.Equal(t, messages, b.Count(t, `SELECT count(*) FROM effects`))
}

// Added to a router, the middleware wraps all handlers. With one consumer, only one of them would get each event.
func TestMiddleware_TwoHandlers(t *testing.T) {
	t.Parallel()

	b := setup(t, semelmill.Config{}, inbox.Config{})
	b.wrap(nil)
	b.wrap(nil)
	answer, giveUp := b.deliver(newMessage("a", nil))

	err := await(t, inBackground(func() error { return b.bridge.Run(t.Context(), b.in) }))

	require.ErrorContains(t, err, "more than one handler")
	require.ErrorContains(t, err, "call Middleware once", "a consumer for each of two competing handlers would double effects")
	require.ErrorContains(t, b.bridge.Handle(t.Context(), &handler.Message{}), "more than one handler")
	requireUnanswered(t, answer)
	giveUp()
	require.ErrorIs(t, await(t, answer), context.Canceled)
}

func TestMiddleware_ReportsInstantAck(t *testing.T) {
	t.Parallel()

	b := setup(t, semelmill.Config{}, inbox.Config{})
	b.wrap(nil)
	b.wrapped = middleware.InstantAck(b.wrapped)
	b.run()

	b.requireAcknowledged(newMessage("a", nil))

	require.True(t, b.log.Has("ERROR", "another middleware acknowledges messages"), b.log.String())
	require.Equal(t, 1, b.Effects(t, "a"))
}

func TestMiddleware_WaitsForRun(t *testing.T) {
	t.Parallel()

	b := setup(t, semelmill.Config{}, inbox.Config{})
	b.wrap(nil)
	answer, _ := b.deliver(newMessage("a", nil))
	requireUnanswered(t, answer)

	b.run()

	require.NoError(t, await(t, answer))
	require.Equal(t, 1, b.Effects(t, "a"))
}

func TestMiddleware_ReportsMissingRun(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		var log testkit.Log
		bridge := semelmill.New(semelmill.Config{Logger: log.Logger(slog.LevelWarn)})
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()

		m := message.NewMessage("a", nil)
		m.SetContext(ctx)
		_, err := bridge.Middleware(message.PassthroughHandler)(m)

		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Len(t, log.Lines("Bridge.Run has not been called"), 1)
	})
}

func TestRun_Refusals(t *testing.T) {
	t.Parallel()

	b := setup(t, semelmill.Config{}, inbox.Config{})
	ended, cancel := context.WithCancel(t.Context())
	cancel()

	require.ErrorContains(t, b.bridge.Run(ended, nil), "inbox is nil")
	require.ErrorContains(t, semelmill.New(semelmill.Config{DrainTimeout: -1}).Run(ended, b.in), "DrainTimeout is -1ns")
	require.NoError(t, b.bridge.Run(ended, b.in))
	require.ErrorContains(t, b.bridge.Run(ended, b.in), "Run was called before")
}

// The line that starts a bridge was copied with the other consumer's name. The refund then ran the
// handler for shipments, and was acknowledged.
func TestRun_InboxOfAnotherBridge(t *testing.T) {
	t.Parallel()

	for _, maxBatch := range []int{1, 10} {
		b := setup(t, semelmill.Config{}, inbox.Config{MaxBatch: maxBatch})
		b.wrap(nil)
		refunds := semelmill.New(semelmill.Config{Logger: b.log.Logger(slog.LevelWarn)})
		b.wrapped = refunds.Middleware(func(*message.Message) ([]*message.Message, error) { return nil, nil })
		answer, giveUp := b.deliver(newMessage("refund", nil))

		require.ErrorContains(t, await(t, inBackground(func() error { return refunds.Run(t.Context(), b.in) })), "another bridge")

		giveUp()
		require.ErrorIs(t, await(t, answer), context.Canceled)
		require.Zero(t, b.Count(t, `SELECT (SELECT count(*) FROM processed_messages) + (SELECT count(*) FROM effects)`))
	}
}

// The call of AddMiddleware was forgotten, so the handler wrote through its pool, and copies took effect.
func TestRun_WarnsOfAMissingMiddleware(t *testing.T) {
	t.Parallel()

	const warning = "no running handler uses Bridge.Middleware"
	correct, forgotten := setup(t, semelmill.Config{}, inbox.Config{}), setup(t, semelmill.Config{}, inbox.Config{})
	correct.wrap(nil)
	correct.run()
	forgotten.run()

	forgotten.awaitLog(warning)

	require.False(t, correct.log.Has(warning))
}

// A handler of Watermill's CQRS gets all events of its topic, and returns nil at once for those of other types.
// These need no transaction. An event that it writes through a pool must still cause the warning.
func TestHandle_EventsOfOtherTypes(t *testing.T) {
	t.Parallel()

	const warning = "the handler has not used its transaction"
	var log testkit.Log
	b := setup(t, semelmill.Config{}, inbox.Config{Logger: log.Logger(slog.LevelWarn)})
	b.wrapped = b.bridge.Middleware(func(m *message.Message) (_ []*message.Message, err error) {
		if m.Metadata.Get("name") == "OrderPaid" {
			_, err = b.Pool.Exec(m.Context(), `INSERT INTO effects (message_id) VALUES ($1)`, m.UUID)
		}
		return nil, err
	})
	b.run()
	deliver := func(name string) {
		for i := range 20 {
			b.requireAcknowledged(newMessage(name+strconv.Itoa(i), message.Metadata{"name": name}))
		}
	}

	deliver("OrderPlaced")
	require.Empty(t, log.Lines(warning))

	deliver("OrderPaid")
	require.Len(t, log.Lines(warning), 1)
}
