package clusters_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/brokertest"
)

// The situations of this file have three RabbitMQ nodes, and a database that does not fail.
// Semel's URL lists the nodes in their order, so it starts on node 0.

// rabbitHarness is a harness whose quorum queue has a member on each of three nodes.
type rabbitHarness struct {
	*harness
	cluster *brokertest.Cluster
}

// startOnRabbitMQCluster starts a system whose queue has its first leader on the given node.
func startOnRabbitMQCluster(t *testing.T, leader int, s setup) *rabbitHarness {
	t.Helper()
	situation(t)
	cluster := brokertest.NewRabbitMQCluster(t)
	address := brokertest.QueueAddress{URL: "amqp://" + cluster.Addresses[leader], Name: "changes"}
	queue, err := address.Create(brokertest.QueueConfig{
		SingleActive: true, Arguments: amqp.Table{"x-queue-type": "quorum", "x-queue-leader-locator": "client-local"},
	})
	require.NoError(t, err)
	require.NoError(t, queue.Disconnect(t.Context()))
	address.URL = "amqp://guest:guest@" + strings.Join(cluster.Addresses, ",") + "/"
	s.transport = &rabbitQueue{address}
	return &rabbitHarness{harness: start(t, s), cluster: cluster}
}

// requireLeft requires that consumer and relay have reported the failure of node 0.
func (h *rabbitHarness) requireLeft() {
	h.t.Helper()
	for _, process := range []string{"process=consumer", "process=relay"} {
		require.True(h.t, h.log.Has(process, "rabbitmq is unavailable", h.cluster.Addresses[0]), "%s was not on the failed node", process)
	}
}

func TestRabbitMQ_OtherNodeLeadsAndIsKilled(t *testing.T) {
	h := startOnRabbitMQCluster(t, 1, setup{})

	h.cluster.Kill(1)

	h.awaitResume(time.Now())
	h.finish()
}

// The node of consumer and relay leads the queue, and dies. Both go to the next node.
func TestRabbitMQ_ConnectedLeaderKilled(t *testing.T) {
	h := startOnRabbitMQCluster(t, 0, setup{})

	h.cluster.Kill(0)

	h.awaitResume(time.Now())
	h.requireLeft()
	h.finish()
}

// The consumer holds a full prefetch when its node dies. The next node delivers those
// messages again, while the first copies are still in the handlers.
func TestRabbitMQ_ConnectedLeaderKilledWithSlowConsumer(t *testing.T) {
	var gate sync.RWMutex
	waitAtGate := func(context.Context, *handler.Message) error {
		gate.RLock()
		defer gate.RUnlock()
		return nil
	}
	h := startOnRabbitMQCluster(t, 0, setup{configure: func(c *inbox.Config) { c.Prepare = waitAtGate }})
	gate.Lock()
	openGate := sync.OnceFunc(gate.Unlock)
	defer openGate()
	h.awaitChanges(300)

	h.cluster.Kill(0)
	h.awaitChanges(300)
	openGate()

	h.awaitResume(time.Now())
	h.requireLeft()
	h.finish()
}

// The node of consumer and relay hangs, and its kernel still accepts connections.
// Both leave it. When it thaws, it finds old messages and acknowledgements in its sockets.
func TestRabbitMQ_ConnectedLeaderFrozen(t *testing.T) {
	h := startOnRabbitMQCluster(t, 0, setup{})

	h.cluster.Freeze(t, 0)
	h.awaitResume(time.Now())
	h.cluster.Thaw(t, 0)
	h.cluster.Control(t, 0, "await_online_nodes", "3")

	h.awaitResume(time.Now())
	h.requireLeft()
	h.finish()
}

// Consumer and relay start while the first node of their list hangs. Both get past it.
func TestRabbitMQ_StartPastFrozenNode(t *testing.T) {
	h := startOnRabbitMQCluster(t, 1, setup{})
	h.stopConsumers()
	h.relays[0].stop()

	h.cluster.Freeze(t, 0)
	h.startConsumers()
	h.startRelay()

	h.awaitResume(time.Now())
	h.requireLeft()
	h.finish()
}

// An operator drains the node of consumer and relay before an upgrade. It closes
// their connections and refuses new ones.
func TestRabbitMQ_Maintenance(t *testing.T) {
	h := startOnRabbitMQCluster(t, 0, setup{})

	h.cluster.Control(t, 0, "eval", "rabbit_maintenance:drain().")

	h.awaitResume(time.Now())
	h.requireLeft()
	h.finish()
}

func TestRabbitMQ_QuorumLost(t *testing.T) {
	h := startOnRabbitMQCluster(t, 0, setup{})

	h.cluster.Kill(1)
	h.cluster.Kill(2)
	h.sitOutOutage()
	h.cluster.Start(t, 1, 2)

	h.awaitResume(time.Now())
	h.finish()
}

// The consumer stays connected to the remaining node, which says that the queue is empty. The consumer
// must not look idle.
func TestRabbitMQ_LeaderAndQuorumLost(t *testing.T) {
	h := startOnRabbitMQCluster(t, 1, setup{})
	status := watchStatus(t, h.consumerDB)

	h.cluster.Kill(1)
	h.cluster.Kill(2)
	h.awaitLog("the queue cannot be read", "leader")
	h.await("an outage that needs a person if it lasts", func() bool { return status.hasLastingOutage("leader") })
	h.cluster.Start(t, 1, 2)

	h.awaitResume(time.Now())
	h.await("the end of the outage", func() bool { return !status.hasLastingOutage("leader") })
	status.stop()
	h.finish()
}

// The remaining node cannot serve the queue. The new consumer must not take that for a refusal.
func TestRabbitMQ_ConsumerStartsWithoutQuorum(t *testing.T) {
	h := startOnRabbitMQCluster(t, 0, setup{})
	h.stopConsumers()

	h.cluster.Kill(1)
	h.cluster.Kill(2)
	h.startConsumers()
	h.sitOutOutage()
	h.cluster.Start(t, 1, 2)

	h.awaitResume(time.Now())
	h.finish()
}
