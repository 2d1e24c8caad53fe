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

// rabbitRig is a rig whose quorum queue has a member on each of three nodes.
type rabbitRig struct {
	*rig
	cluster *brokertest.Cluster
}

// startOnRabbitMQCluster starts a system whose queue has its first leader on the given node.
func startOnRabbitMQCluster(t *testing.T, leader int, s setup) *rabbitRig {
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
	return &rabbitRig{rig: start(t, s), cluster: cluster}
}

// requireLeft requires that consumer and relay have reported the failure of node 0.
func (r *rabbitRig) requireLeft() {
	r.t.Helper()
	for _, process := range []string{"process=consumer", "process=relay"} {
		require.True(r.t, r.log.Has(process, "rabbitmq is unavailable", r.cluster.Addresses[0]), "%s was not on the failed node", process)
	}
}

func TestRabbitMQ_OtherNodeLeadsAndIsKilled(t *testing.T) {
	r := startOnRabbitMQCluster(t, 1, setup{})

	r.cluster.Kill(1)

	r.awaitResume(time.Now())
	r.finish()
}

// The node of consumer and relay leads the queue, and dies. Both go to the next node.
func TestRabbitMQ_ConnectedLeaderKilled(t *testing.T) {
	r := startOnRabbitMQCluster(t, 0, setup{})

	r.cluster.Kill(0)

	r.awaitResume(time.Now())
	r.requireLeft()
	r.finish()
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
	r := startOnRabbitMQCluster(t, 0, setup{configure: func(c *inbox.Config) { c.Prepare = waitAtGate }})
	gate.Lock()
	openGate := sync.OnceFunc(gate.Unlock)
	defer openGate()
	r.awaitChanges(300)

	r.cluster.Kill(0)
	r.awaitChanges(300)
	openGate()

	r.awaitResume(time.Now())
	r.requireLeft()
	r.finish()
}

// The node of consumer and relay hangs, and its kernel still accepts connections.
// Both leave it. When it thaws, it finds old messages and acknowledgements in its sockets.
func TestRabbitMQ_ConnectedLeaderFrozen(t *testing.T) {
	r := startOnRabbitMQCluster(t, 0, setup{})

	r.cluster.Freeze(t, 0)
	r.awaitResume(time.Now())
	r.cluster.Thaw(t, 0)
	r.cluster.Control(t, 0, "await_online_nodes", "3")

	r.awaitResume(time.Now())
	r.requireLeft()
	r.finish()
}

// Consumer and relay start while the first node of their list hangs. Both get past it.
func TestRabbitMQ_StartPastFrozenNode(t *testing.T) {
	r := startOnRabbitMQCluster(t, 1, setup{})
	r.stopConsumers()
	r.relays[0].stop()

	r.cluster.Freeze(t, 0)
	r.startConsumers()
	r.startRelay()

	r.awaitResume(time.Now())
	r.requireLeft()
	r.finish()
}

// An operator drains the node of consumer and relay before an upgrade. It closes
// their connections and refuses new ones.
func TestRabbitMQ_Maintenance(t *testing.T) {
	r := startOnRabbitMQCluster(t, 0, setup{})

	r.cluster.Control(t, 0, "eval", "rabbit_maintenance:drain().")

	r.awaitResume(time.Now())
	r.requireLeft()
	r.finish()
}

func TestRabbitMQ_QuorumLost(t *testing.T) {
	r := startOnRabbitMQCluster(t, 0, setup{})

	r.cluster.Kill(1)
	r.cluster.Kill(2)
	r.sitOutOutage()
	r.cluster.Start(t, 1, 2)

	r.awaitResume(time.Now())
	r.finish()
}

// The consumer stays connected to the remaining node, which says that the queue is empty. The consumer
// must not look idle.
func TestRabbitMQ_LeaderAndQuorumLost(t *testing.T) {
	r := startOnRabbitMQCluster(t, 1, setup{})
	status := watchStatus(t, r.consumerDB)

	r.cluster.Kill(1)
	r.cluster.Kill(2)
	r.awaitLog("the queue cannot be read", "leader")
	r.await("an outage that needs a person if it lasts", func() bool { return status.hasLastingOutage("leader") })
	r.cluster.Start(t, 1, 2)

	r.awaitResume(time.Now())
	r.await("the end of the outage", func() bool { return !status.hasLastingOutage("leader") })
	status.stop()
	r.finish()
}

// The remaining node cannot serve the queue. The new consumer must not take that for a refusal.
func TestRabbitMQ_ConsumerStartsWithoutQuorum(t *testing.T) {
	r := startOnRabbitMQCluster(t, 0, setup{})
	r.stopConsumers()

	r.cluster.Kill(1)
	r.cluster.Kill(2)
	r.startConsumers()
	r.sitOutOutage()
	r.cluster.Start(t, 1, 2)

	r.awaitResume(time.Now())
	r.finish()
}
