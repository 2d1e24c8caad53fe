package otel_test

import (
	"context"
	"errors"
	"math"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel/trace"

	"github.com/semel-go/semel/handler"
	semelotel "github.com/semel-go/semel/telemetry/otel"
)

type publisherFunc func([]*handler.Message) []error

func (f publisherFunc) Publish(_ context.Context, msgs []*handler.Message) []error { return f(msgs) }

type ablePublisher struct{ publisherFunc }

func (ablePublisher) KeepsOrder() bool              { return true }
func (ablePublisher) AtOnce() int                   { return 7 }
func (ablePublisher) AttemptTimeout() time.Duration { return time.Hour }

func TestPublisher(t *testing.T) {
	t.Parallel()

	b := setup(t, semelotel.Config{})
	msgs := []*handler.Message{b.produced(t, "a"), {ID: "untraced"}, {ID: "also untraced"}, nil, {ID: "unanswered"}}
	answers := []error{handler.Unavailable(errors.New("no broker")), nil, nil, errors.New("nil message")}
	var got []*handler.Message

	errs := b.tel.Publisher(publisherFunc(func(sent []*handler.Message) []error { got = sent; return answers })).Publish(t.Context(), msgs)

	require.Equal(t, answers, errs)
	b.requireTraces(t, "producer\n  send orders, unavailable -> producer\nsend\nsend\nsend, _OTHER\n")
	require.Same(t, msgs[0], got[0])
	send := b.named("send")[0]
	require.Equal(t, trace.SpanKindProducer, send.SpanKind())
	require.Contains(t, string(got[1].Headers[0].Value), send.SpanContext().SpanID().String())
	require.Empty(t, msgs[1].Headers, "the relay's message is unchanged")
	require.Equal(t, 4.0, b.total(t, "messaging.client.sent.messages"))
	require.Equal(t, 3.0, b.total(t, "messaging.client.operation.duration"))
}

// A handler publishes its stored message. Publishers leave out the trace that the inbox has
// added, so the message needs that of the send span.
func TestPublisher_StoredMessage(t *testing.T) {
	t.Parallel()

	b := setup(t, semelotel.Config{})
	msg := b.produced(t, "a")
	for i := range msg.Headers {
		msg.Headers[i].Tag = '+'
	}
	var parent []byte

	b.tel.Publisher(publisherFunc(func(sent []*handler.Message) []error {
		parent, _ = sent[0].WriteHeaders().First(handler.HeaderTraceparent)
		return []error{nil}
	})).Publish(t.Context(), []*handler.Message{msg})

	b.requireTraces(t, "producer\n  send orders -> producer\n")
	require.Contains(t, string(parent), b.named("send orders")[0].SpanContext().SpanID().String())
}

// A wrapper that claimed an order of its own would let the relay reorder events.
func TestPublisher_KeepsAbilities(t *testing.T) {
	t.Parallel()

	tel, err := semelotel.New(semelotel.Config{})
	require.NoError(t, err)
	abilities := func(next handler.Publisher) []any {
		p := tel.Publisher(next)
		return []any{p.(handler.OrderedPublisher).KeepsOrder(), p.(handler.LimitedPublisher).AtOnce(), p.(handler.SlowPublisher).AttemptTimeout()}
	}

	require.Equal(t, []any{true, 7, time.Hour}, abilities(ablePublisher{}))
	require.Equal(t, []any{false, math.MaxInt, time.Duration(0)}, abilities(publisherFunc(nil)))
	require.Nil(t, tel.Publisher(nil))
}

type closingPublisher struct{ publisherFunc }

func (closingPublisher) Close(context.Context) error { return os.ErrClosed }

type plainClosingPublisher struct{ publisherFunc }

func (plainClosingPublisher) Close() error { return os.ErrClosed }

// A service sees only the wrapper, and must still close the connection to the broker.
func TestPublisher_ForwardsClose(t *testing.T) {
	t.Parallel()

	tel, err := semelotel.New(semelotel.Config{})
	require.NoError(t, err)
	closeWrapped := func(next handler.Publisher) error {
		return tel.Publisher(next).(interface{ Close(context.Context) error }).Close(t.Context())
	}

	require.ErrorIs(t, closeWrapped(closingPublisher{}), os.ErrClosed)
	require.ErrorIs(t, closeWrapped(plainClosingPublisher{}), os.ErrClosed)
	require.NoError(t, closeWrapped(publisherFunc(nil)))
}
