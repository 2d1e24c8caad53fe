package manual_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/examples/manual"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/leasequeue"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/transporttest"
)

func newQueue(lease time.Duration) *leasequeue.Queue {
	return leasequeue.New(leasequeue.Config{Lease: lease, MaxPayload: 200_000})
}

func TestQueueSource_Conformance(t *testing.T) {
	t.Parallel()
	services.Long(t)

	const lease = 2 * time.Second
	transporttest.Run(t, func(*testing.T) transporttest.Transport {
		queue := newQueue(lease) // an empty queue in your broker
		return transporttest.Transport{
			Publisher: queue,
			NewMember: func(testing.TB) transporttest.Member {
				client := queue.Connect()
				source := &manual.QueueSource{Client: client, Queue: "payments", Lease: lease}
				return transporttest.Member{Source: source, Abort: client.Cut}
			},
		}
	}, transporttest.Features{Lease: lease, MaxPayload: 200_000, Abort: true, Redelivered: true})
}

// A pause and an outage outlast the lease, but cost no message a second receive.
// Operators see the backlog meanwhile, and later the outage of the broker.
func TestQueueSource_Downtime(t *testing.T) {
	t.Parallel()
	services.Long(t) // a stall of the machine lets the lease expire

	const lease, each = 1500 * time.Millisecond, 20
	b, queue := inboxkit.Setup(t), newQueue(lease)
	downtime, client := inboxkit.NewDowntime(t, b.Pool, b.Schema), queue.Connect()
	in, err := inbox.New(downtime.Pool, "shipping", inboxkit.Effect, inbox.Config{Schema: b.Schema, MaxInFlight: each / 2})
	require.NoError(t, err)
	background(t, func() error {
		return in.Run(t.Context(), &manual.QueueSource{Client: client, Queue: "payments", Lease: lease})
	})

	published := 0
	downtime.Each(in, func(cause string, end func()) {
		for range each {
			published++
			require.NoError(t, queue.Publish(t.Context(), []*handler.Message{{ID: fmt.Sprint("evt_", published)}})[0])
		}
		inboxkit.Throughout(func() { require.LessOrEqual(t, queue.Receives(), published) })
		if cause == "pause" {
			require.NoError(t, in.FlushActivity(t.Context()))
			require.EqualValues(t, each, b.Count(t, `SELECT coalesce(max(in_broker), 0) FROM activity_figures`))
		}
		end()

		testkit.Await(t, "an empty queue", func() bool {
			n, err := client.Count(t.Context())
			return err == nil && n == 0
		})
		require.EqualValues(t, published, b.Count(t, `SELECT count(*) FROM effects`))
		require.Equal(t, published, queue.Receives(), "leases expired in the %s", cause)
	})

	client.Cut()
	testkit.Await(t, "the outage of the broker", func() bool {
		return in.FlushActivity(t.Context()) == nil &&
			b.Count(t, `SELECT count(*) FROM activity_pauses WHERE dependency = 'its broker' AND ended_at IS NULL`) == 1
	})
}
