package rabbitmq

import (
	"runtime"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

// refusingWindow returns a window without a broker, and a message for it. Its exchange is known to
// be refused, so nothing is written. More such messages are on offer, as many as ready says.
func refusingWindow(size, ready int) (*window, *outgoing) {
	refused := func() *outgoing { return &outgoing{exchange: "missing", result: make(chan error, 1)} }
	p := NewPublisher(PublisherConfig{Window: size})
	p.refusals["missing"] = refusal{err: ErrExchangeRefused, until: time.Now().Add(time.Hour)}
	p.offers = make(chan *outgoing, ready)
	for range ready {
		p.offers <- refused()
	}
	conn := &connection{amqp: &amqp.Connection{}, socket: &joiner{Conn: &recordedConn{}}}
	return &window{Publisher: p, isolation: &isolation{}, ch: &channel{conn: conn}}, refused()
}

// Refused messages take no room. An endless supply of them must not hold back the collected bytes.
func TestAcceptReady_RefusedMessages(t *testing.T) {
	t.Parallel()
	w, first := refusingWindow(4, 10)

	require.NoError(t, w.acceptReady(first))

	require.ErrorIs(t, <-first.result, ErrExchangeRefused)
	require.Len(t, w.offers, 7)
}

// The broker blocks just after the first message was taken. The others stay with their callers,
// and so are still known to be unsent.
func TestAcceptReady_BrokerBlocks(t *testing.T) {
	t.Parallel()
	w, first := refusingWindow(100, 10)
	w.ch.conn.blocked.Store(new("low on memory"))

	require.NoError(t, w.acceptReady(first))

	require.Len(t, w.offers, 10)
}

// In a busy process, a yield would put a lone message behind all runnable goroutines. With one
// processor, a caller that is about to offer runs only at a yield. The scheduler makes rare
// exceptions in both directions, so the test counts.
//
//nolint:paralleltest // It changes GOMAXPROCS.
func TestTakeReady_YieldsOnlyUnderLoad(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))

	const rounds = 100
	yields := func(pending int) (n int) {
		w := &window{Publisher: NewPublisher(PublisherConfig{}), pending: make([]*sentMessage, pending)}
		for range rounds {
			go func() { w.offers <- &outgoing{} }()
			if w.takeReady() != nil {
				n++
			} else {
				<-w.offers
			}
		}
		return n
	}

	require.Less(t, yields(1), rounds/2)
	require.Greater(t, yields(2), rounds/2)
}

// After a slow write, the publisher may see its ticker before a confirm that arrived long ago.
// It must not close the connection then.
func TestConfirmIsOverdue_ConfirmNotYetSettled(t *testing.T) {
	t.Parallel()
	conn, err := amqp.Dial(services.RabbitMQ(t))
	require.NoError(t, err)
	defer func() { _ = conn.Close() }()
	ch, err := conn.Channel()
	require.NoError(t, err)
	require.NoError(t, ch.Confirm(false))
	arrived, err := ch.PublishWithDeferredConfirm("", "", false, false, amqp.Publishing{}) // reaches no queue
	require.NoError(t, err)
	require.True(t, arrived.Wait())
	w := &window{Publisher: NewPublisher(PublisherConfig{}), progressAt: time.Now().Add(-time.Hour)}
	answered, missing := &sentMessage{confirm: arrived}, &sentMessage{confirm: &amqp.DeferredConfirmation{}}

	w.pending = []*sentMessage{answered, missing}
	require.False(t, w.confirmIsOverdue())

	w.pending = []*sentMessage{missing, answered}
	require.True(t, w.confirmIsOverdue())
}
