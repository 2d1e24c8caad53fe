package rabbitmq_test

import (
	"bytes"
	"context"
	"net"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/rabbitmq"
	"github.com/semel-go/semel/transports/transporttest"
)

// A queue can be deleted during an inspection, so every declaration needs an
// invalid value. Some versions accept an invalid delivery limit, so that one
// does not count.
func TestSource_InspectionCannotCreateQueue(t *testing.T) {
	t.Parallel()

	for _, kind := range []string{"classic", "quorum"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.redeclare(t, false, false, amqp.Table{"x-queue-type": kind, "x-max-length": 7})
			sent := &sentDeclares{}
			config := b.sourceConfig()
			config.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
				conn, err := new(net.Dialer).DialContext(ctx, network, addr)
				sent.Conn = conn
				return sent, err
			}
			r := run(t, config, transporttest.SinkConfig{})
			r.await(t, rabbitmq.Consuming)
			r.stop(t)

			require.Greater(t, len(sent.frames), 3)
			for _, frame := range sent.frames {
				require.Regexp(t, `x-message-ttlS....semel asks|x-max-length-bytesS....semel asks|x-overflowS....semel asks|x-dead-letter-exchangeI`, frame)
			}
		})
	}
}

// If the connection is lost during an inspection, the source reconnects
// regardless of the error code. The broker sends 530 when a user exceeds the
// channel limit.
func TestSource_ConnectionLostDuringInspection(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name  string
		fault func(*testNetwork)
	}{
		{name: "ClosedByServer", fault: func(l *testNetwork) {
			l.each(func(w *testConn) {
				go w.inject(10, 50, append([]byte{2, 18, 11}, "NOT_ALLOWED\x00\x00\x00\x00"...))
			})
		}},
		{name: "Cut", fault: func(l *testNetwork) { l.cut(false) }},
		{name: "Silent", fault: func(l *testNetwork) { l.each((*testConn).blackHole) }},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			l, log := &testNetwork{}, &logBuffer{}
			config := b.sourceConfig()
			config.Logger, config.RequestTimeout = log.logger(), 5*time.Second
			first := func() { tt.fault(l) }
			config.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
				conn, err := l.dial(ctx, network, addr)
				sent := &sentDeclares{Conn: conn, instead: first}
				first = nil
				return sent, err
			}
			r := run(t, config, transporttest.SinkConfig{})
			r.await(t, rabbitmq.Consuming)

			require.ErrorContains(t, r.source.Stats().LastError, "inspect the queue's limits")
			require.Equal(t, uint64(1), r.source.Stats().Failures)
			require.Equal(t, 2, l.dialled())
			r.stop(t)
		})
	}
}

// sentDeclares records queue.declare frames. Read them only after the source
// has stopped.
type sentDeclares struct {
	net.Conn
	frames  []string
	instead func() // if set, called instead of sending the first frame
}

func (s *sentDeclares) Write(b []byte) (int, error) {
	if len(b) > 11 && b[0] == 1 && bytes.Equal(b[7:11], []byte{0, 50, 0, 10}) && !isPassive(b) {
		s.frames = append(s.frames, strings.Map(func(r rune) rune { // mask length bytes, which may be newlines
			if r < ' ' {
				return '.'
			}
			return r
		}, string(b)))
		if instead := s.instead; instead != nil {
			s.instead = nil
			instead()
			return len(b), nil
		}
	}
	return s.Conn.Write(b)
}

// isPassive reports whether a queue.declare frame only asks, and so cannot create a queue.
func isPassive(frame []byte) bool {
	const nameLength = 13 // the flags follow the name
	return frame[nameLength+1+int(frame[nameLength])]&1 == 1
}

// Other brokers are not inspected, because they might create the queue.
func TestSource_LimitsOfAnotherBroker(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.redeclare(t, false, false, amqp.Table{"x-message-ttl": 60_000})
	log := &logBuffer{}
	config := b.sourceConfig()
	config.Logger = log.logger()
	config.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, addr)
		return otherBroker{conn}, err
	}
	r := run(t, config, transporttest.SinkConfig{})
	r.await(t, rabbitmq.Consuming)

	require.Len(t, log.Lines("it is not RabbitMQ"), 1)
	require.Empty(t, log.Lines(dropsMessages))
	r.stop(t)
}

// otherBroker is a connection to a broker that has another name.
type otherBroker struct{ net.Conn }

func (o otherBroker) Read(b []byte) (int, error) {
	n, err := o.Conn.Read(b)
	copy(b, bytes.ReplaceAll(b[:n], []byte("RabbitMQ"), []byte("Leporine")))
	return n, err
}
