package jetstream_test

import (
	"testing"

	natsjs "github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/faultproxy"
	"github.com/semel-go/semel/transports/jetstream"
	"github.com/semel-go/semel/transports/transporttest"
)

func TestConformance(t *testing.T) {
	t.Parallel()

	const maxDeliver = 10
	eachOrder(t, func(t *testing.T, ordered bool) {
		transporttest.Run(t, func(t *testing.T) transporttest.Transport {
			b := newBroker(t, natsjs.ConsumerConfig{AckWait: ackWait, MaxDeliver: maxDeliver, MaxAckPending: maxAckPending(ordered)})
			s := b.servers[0]
			return transporttest.Transport{
				Publisher: b.publisher(t),
				NewMember: func(tb testing.TB) transporttest.Member { return newMember(tb, s, ordered) },
				Interrupt: func() (restore func()) {
					s.kill()
					return func() { s.start(t) }
				},
				Delete: func() { require.NoError(t, b.admin.DeleteConsumer(t.Context(), "orders", "shipping")) },
			}
		}, transporttest.Features{
			Ordered: true, KeepsOrder: ordered, LimitedInFlight: ordered, Deduplicates: true,
			RepeatedHeaders: true, NilHeaders: true, BinaryHeaders: true, BinaryKeys: true, ReservedHeaders: true,
			Positions: true, BrokerTime: true, Redelivered: true, Pause: true, Abort: true, Backlog: true,
			Lease: ackWait, DeliveryLimit: maxDeliver, OversizedPayload: 2_000_000,
		})
	})
}

func newMember(tb testing.TB, s *server, ordered bool) transporttest.Member {
	network := faultproxy.New(tb, s.clients.Addr())
	config := sourceConfig("nats://" + network.Addr())
	config.Ordered, config.FallBackToPosition = ordered, true
	return transporttest.Member{
		Source: jetstream.NewSource(config, reconnectSoon()),
		Abort: func() {
			network.Refuse(true)
			network.Cut()
		},
	}
}

// eachOrder runs f as parallel subtests for a consumer that keeps no order, and for one that does.
func eachOrder(t *testing.T, f func(t *testing.T, ordered bool)) {
	for name, ordered := range map[string]bool{"Shared": false, "Ordered": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f(t, ordered)
		})
	}
}

func maxAckPending(ordered bool) int {
	if ordered {
		return 1
	}
	return 0 // the server's default
}
