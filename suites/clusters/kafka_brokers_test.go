package clusters_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/tables/lostcommits"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
)

// The situations of this file have three Kafka brokers, and a database that does not fail.

// brokerOutage is how long a cluster accepts no messages. It outlasts the timeouts of publishers and sources.
const brokerOutage = 30 * time.Second

// kafkaHarness is a harness whose topic has a replica on each of three brokers.
type kafkaHarness struct {
	*harness
	cluster *brokertest.Cluster
	admin   *kadm.Client
	topic   string
	status  *status

	// consumersWall and relaysWall stand between those processes and the brokers.
	consumersWall, relaysWall firewall
}

// startOnKafkaCluster starts a system whose topic needs minInSync replicas.
func startOnKafkaCluster(t *testing.T, minInSync string) *kafkaHarness {
	t.Helper()
	situation(t)
	cluster := brokertest.NewKafkaCluster(t)
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Addresses...), kgo.MetadataMinAge(tick))
	require.NoError(t, err)
	t.Cleanup(client.Close)
	k := &kafkaHarness{cluster: cluster, admin: kadm.NewClient(client), topic: "changes"}
	testkit.AwaitEvery(t, "a cluster that all brokers have joined", deadline, tick, func() bool {
		brokers, err := k.admin.ListBrokers(t.Context())
		return err == nil && len(brokers) == len(cluster.Addresses)
	})
	require.NoError(t, brokertest.CreateTopic(t.Context(), k.admin, k.topic, partitions, map[string]*string{"min.insync.replicas": &minInSync}))
	address := brokertest.TopicAddress{Brokers: cluster.Addresses, Name: k.topic, Group: k.topic}
	k.harness = start(t, setup{transport: &kafkaTopic{
		TopicAddress:    address,
		consumerOptions: []kgo.Opt{kgo.Dialer(k.consumersWall.dial)},
		producerOptions: []kgo.Opt{kgo.Dialer(k.relaysWall.dial)},
	}})
	k.status = watchStatus(t, k.consumerDB)
	k.awaitReplicas()
	return k
}

// finish also requires that no concern has needed a person. An outage would need one later, so it must end.
func (k *kafkaHarness) finish() {
	k.t.Helper()
	k.await("the end of all outages", func() bool {
		return !slices.ContainsFunc(health.Judge(k.status.read()), func(c health.Concern) bool {
			return c.Kind == health.Outage || c.Kind == health.NoBroker || c.Kind == health.Unreadable
		})
	})
	alarms := k.status.stop()
	k.harness.finish()
	require.Empty(k.t, alarms, "PROMISE BROKEN: a false alarm")
}

// awaitReplicas waits until all replicas are in sync, also those of the group's offsets.
func (k *kafkaHarness) awaitReplicas() {
	k.t.Helper()
	k.await("all replicas in sync", func() bool {
		topics, err := k.admin.ListTopicsWithInternal(k.t.Context())
		inSync := err == nil && topics.Error() == nil
		topics.EachPartition(func(p kadm.PartitionDetail) { inSync = inSync && len(p.ISR) == len(k.cluster.Addresses) })
		return inSync
	})
}

// coordinator returns the broker that coordinates the group. It also leads a partition.
func (k *kafkaHarness) coordinator() int {
	k.t.Helper()
	found := k.admin.FindGroupCoordinators(k.t.Context(), k.topic)[k.topic]
	require.NoError(k.t, found.Err)
	topics, err := k.admin.ListTopics(k.t.Context(), k.topic)
	require.NoError(k.t, err)
	var leaders []int32
	topics.EachPartition(func(p kadm.PartitionDetail) { leaders = append(leaders, p.Leader) })
	require.Contains(k.t, leaders, found.NodeID, "the coordinator leads no partition")
	return int(found.NodeID)
}

// sitOutOutage waits for brokerOutage, and requires that the load was held up meanwhile.
func (h *harness) sitOutOutage() {
	h.t.Helper()
	began := time.Now()
	h.await("the end of the outage", func() bool { return time.Since(began) > brokerOutage })
	_, resumed := h.tables().Resume(began, accounts)
	require.False(h.t, resumed, "the cluster had no outage")
}

func TestKafka_RollingRestart(t *testing.T) {
	k := startOnKafkaCluster(t, "2")

	for broker := range k.cluster.Addresses {
		k.cluster.Stop(t, broker)
		k.awaitResume(time.Now())
		k.cluster.Start(t, broker)
		k.awaitReplicas()
	}

	k.finish()
}

func TestKafka_LeaderAndCoordinatorKilled(t *testing.T) {
	k := startOnKafkaCluster(t, "2")

	k.cluster.Kill(k.coordinator())

	k.awaitResume(time.Now())
	k.finish()
}

// The thawed broker still takes itself for the leader, and finds old requests in its sockets.
func TestKafka_LeaderAndCoordinatorFrozen(t *testing.T) {
	k := startOnKafkaCluster(t, "2")
	broker := k.coordinator()

	k.cluster.Freeze(t, broker)
	k.awaitResume(time.Now())
	k.cluster.Thaw(t, broker)
	k.awaitReplicas()

	k.awaitResume(time.Now())
	k.finish()
}

// The topic needs all three replicas, because stopping two brokers would stop the controllers too.
func TestKafka_TooFewReplicas(t *testing.T) {
	k := startOnKafkaCluster(t, "3")

	k.cluster.Stop(t, 0)
	k.sitOutOutage()
	k.cluster.Start(t, 0)

	k.awaitResume(time.Now())
	k.finish()
}

func TestKafka_Rebalance(t *testing.T) {
	k := startOnKafkaCluster(t, "2")

	k.startConsumer()
	k.await("the work of both consumers", k.allWork)
	k.consumers[0].stop()

	k.awaitResume(time.Now())
	k.finish()
}

// A healthy broker keeps its partitions, but first the consumer and then the relay cannot reach it.
// Each names its address, and the consumer goes on with the other partitions.
func TestKafka_OneBrokerUnreachable(t *testing.T) {
	k := startOnKafkaCluster(t, "2")
	address := k.cluster.Addresses[k.mereLeader()]

	k.consumersWall.block(address)
	k.awaitLog("some records cannot be read", address)
	k.await("an outage that needs a person if it lasts", func() bool { return k.status.hasLastingOutage(address) })
	processed := func() int64 { return k.total(func(s inbox.Stats) int64 { return s.Processed }) }
	before := processed()
	k.await("effects from the other partitions", func() bool { return processed() > before+100 })
	k.consumersWall.block("")
	k.awaitResume(time.Now())

	k.relaysWall.block(address)
	k.awaitLog("relay could not publish", "is not responding at "+address)
	k.relaysWall.block("")

	k.awaitResume(time.Now())
	k.finish()
}

// mereLeader returns a broker that leads a partition, and coordinates neither the group nor its marks.
func (k *kafkaHarness) mereLeader() int32 {
	k.t.Helper()
	marks := k.topic + lostcommits.CheckpointSuffix
	found := k.admin.FindGroupCoordinators(k.t.Context(), k.topic, marks)
	require.NoError(k.t, found.Error())
	topics, err := k.admin.ListTopics(k.t.Context(), k.topic)
	require.NoError(k.t, err)
	for _, p := range topics[k.topic].Partitions {
		if p.Leader != found[k.topic].NodeID && p.Leader != found[marks].NodeID {
			return p.Leader
		}
	}
	require.FailNow(k.t, "only the coordinators lead partitions")
	return 0
}
