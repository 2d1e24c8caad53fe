package kafka_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
	"github.com/semel-go/semel/transports/transporttest"
)

const (
	deadline = time.Minute
	tick     = 10 * time.Millisecond
)

var errRetry = errors.New("retry")

// testBundle holds a broker and a topic and group for one test.
type testBundle struct {
	brokers []string
	cluster *kfake.Cluster // nil on a real broker
	client  *kgo.Client    // produces to the partition a record names
	admin   *kadm.Client
	topic   string
	group   string
}

// eachBroker runs a test on kfake and on the real broker.
func eachBroker(t *testing.T, partitions int32, test func(t *testing.T, b *testBundle)) {
	t.Helper()
	t.Run("Kfake", func(t *testing.T) {
		t.Parallel()
		test(t, setup(t, partitions))
	})
	t.Run("Kafka", func(t *testing.T) {
		t.Parallel()
		test(t, setupOn(t, nil, services.Kafka(t), partitions))
	})
}

// setup makes a bundle on a cluster in this process.
func setup(t *testing.T, partitions int32, opts ...kfake.Opt) *testBundle {
	t.Helper()
	cluster, err := kfake.NewCluster(append([]kfake.Opt{kfake.NumBrokers(2), kfake.GroupMinSessionTimeout(time.Second)}, opts...)...)
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	return setupOn(t, cluster, cluster.ListenAddrs(), partitions)
}

func setupOn(t *testing.T, cluster *kfake.Cluster, brokers []string, partitions int32, opts ...kgo.Opt) *testBundle {
	t.Helper()
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(brokers...), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	require.NoError(t, err)
	t.Cleanup(client.Close)
	b := &testBundle{brokers: brokers, cluster: cluster, client: client, admin: kadm.NewClient(client), group: "group-" + rand.Text()}
	b.topic = b.newTopic(t, partitions, nil)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), deadline)
		defer cancel()
		_, _ = b.admin.DeleteGroups(ctx, b.group) // the group may not exist
	})
	return b
}

func (b *testBundle) newTopic(t *testing.T, partitions int32, configs map[string]*string) string {
	t.Helper()
	topic := "topic-" + rand.Text()
	b.createTopic(t, topic, partitions, configs)
	return topic
}

func (b *testBundle) createTopic(t *testing.T, topic string, partitions int32, configs map[string]*string) {
	t.Helper()
	require.NoError(t, brokertest.CreateTopic(t.Context(), b.admin, topic, partitions, configs))
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), deadline)
		defer cancel()
		_, _ = b.admin.DeleteTopic(ctx, topic) // some tests delete it themselves
	})
}

// deleteTopic deletes the bundle's topic, so that the test can create it again.
func (b *testBundle) deleteTopic(t *testing.T) {
	t.Helper()
	require.NoError(t, brokertest.DeleteTopic(t.Context(), b.admin, b.topic))
	b.client.PurgeTopicsFromClient(b.topic) // or the client keeps the old topic's id
}

// produce writes one record for each value to a partition, one batch.
func (b *testBundle) produce(t *testing.T, partition int32, values ...string) {
	t.Helper()
	var records []*kgo.Record
	for _, v := range values {
		records = append(records, &kgo.Record{Topic: b.topic, Partition: partition, Value: []byte(v)})
	}
	require.NoError(t, b.client.ProduceSync(t.Context(), records...).FirstErr())
}

// config returns a source configuration for the bundle's topic and group.
func (b *testBundle) config() kafka.SourceConfig {
	return kafka.SourceConfig{Group: b.group, Topics: []string{b.topic}, Logger: slog.New(slog.DiscardHandler)}
}

// source returns a source for the bundle's topic and group.
//
// Its session outlasts the test. With a short one, a pause of a busy machine
// would remove the member from its group, and the test would see a rebalance.
func (b *testBundle) source(opts ...kgo.Opt) *kafka.Source {
	return b.sourceOf(b.config(), opts...)
}

func (b *testBundle) sourceOf(config kafka.SourceConfig, opts ...kgo.Opt) *kafka.Source {
	all := []kgo.Opt{
		kgo.SeedBrokers(b.brokers...),
		kgo.SessionTimeout(4 * deadline),
		kgo.RebalanceTimeout(20 * time.Second),
		kgo.HeartbeatInterval(200 * time.Millisecond),
		kgo.MetadataMinAge(100 * time.Millisecond),
	}
	return kafka.NewSource(config, append(all, opts...)...)
}

// shortSession is the option for a member whose session the test lets expire. It is
// the shortest session that Kafka allows by default, and outlasts a stall of a busy machine.
func shortSession() kgo.Opt { return kgo.SessionTimeout(6 * time.Second) }

// committed returns the group's offset in a partition, -1 for none.
func (b *testBundle) committed(t *testing.T, partition int32) int64 {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	offset, err := b.fetchCommitted(ctx, partition)
	for errors.Is(err, kerr.CoordinatorNotAvailable) && ctx.Err() == nil { // a new broker first creates its topic of offsets
		time.Sleep(50 * time.Millisecond)
		offset, err = b.fetchCommitted(ctx, partition)
	}
	require.NoError(t, err)
	return offset
}

func (b *testBundle) fetchCommitted(ctx context.Context, partition int32) (int64, error) {
	offsets, err := b.admin.FetchOffsets(ctx, b.group)
	if errors.Is(err, kerr.GroupIDNotFound) {
		return -1, nil
	}
	if o, ok := offsets.Lookup(b.topic, partition); ok {
		return o.At, err
	}
	return -1, err
}

func (b *testBundle) awaitCommitted(t *testing.T, partition int32, want int64) {
	t.Helper()
	testkit.Await(t, fmt.Sprintf("the committed offset %d of partition %d", want, partition), func() bool {
		got, err := b.fetchCommitted(t.Context(), partition)
		return err == nil && got == want
	})
}

func (b *testBundle) commit(t *testing.T, partition int32, offset int64) {
	t.Helper()
	offsets := kadm.Offsets{}
	offsets.AddOffset(b.topic, partition, offset, -1)
	require.NoError(t, b.admin.CommitAllOffsets(t.Context(), b.group, offsets))
}

// running is a source whose Run has started.
type running struct {
	source *kafka.Source
	sink   *transporttest.Sink
	cancel context.CancelFunc
	ended  chan struct{}
	err    error // once ended is closed
}

// start runs a source and stops it during test cleanup.
func start(t *testing.T, source *kafka.Source, config transporttest.SinkConfig) *running {
	t.Helper()
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context())) // the test decides when it ends
	r := &running{source: source, sink: transporttest.NewSink(config), cancel: cancel, ended: make(chan struct{})}
	go func() {
		defer close(r.ended)
		r.err = source.Run(ctx, r.sink)
		r.sink.RunReturned()
	}()
	t.Cleanup(func() {
		r.sink.Refuse(errRetry)
		cancel()
		r.sink.ReturnAll(errRetry)
		_ = r.await(t) // tests check this error themselves
		r.sink.RequireNoFault(t)
	})
	return r
}

// await waits for the end of Run and returns its error.
func (r *running) await(t *testing.T) error {
	t.Helper()
	select {
	case <-r.ended:
		return r.err
	case <-time.After(deadline):
		require.Fail(t, "Run did not return")
		return nil
	}
}

// stop ends Run and requires that it returns nil.
func (r *running) stop(t *testing.T) {
	t.Helper()
	r.cancel()
	require.NoError(t, r.await(t))
}

// take receives n deliveries and leaves them in flight.
func (r *running) take(t *testing.T, n int) []*handler.Delivery {
	t.Helper()
	all := make([]*handler.Delivery, n)
	for i := range all {
		all[i] = r.sink.Next(t)
	}
	return all
}

// awaitStats waits until the source's stats satisfy ok.
func (r *running) awaitStats(t *testing.T, ok func(kafka.SourceStats) bool, what string) {
	t.Helper()
	testkit.Await(t, fmt.Sprintf("%s: %+v", what, r.source.Stats()), func() bool { return ok(r.source.Stats()) })
}

func settle(deliveries []*handler.Delivery) {
	for _, d := range deliveries {
		d.Settled()
	}
}

func payloads(deliveries []*handler.Delivery) []string {
	all := make([]string, len(deliveries))
	for i, d := range deliveries {
		all[i] = string(d.Message.Payload)
	}
	return all
}

// numbered returns a payload for each number in [from, to).
func numbered(from, to int) []string {
	var all []string
	for i := from; i < to; i++ {
		all = append(all, fmt.Sprintf("record %04d", i))
	}
	return all
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// network dials the brokers for one client and can simulate an outage.
type network struct {
	// through, if set, makes the connections, and can cut them too.
	through *network

	mu    sync.Mutex // guards the fields below
	down  bool
	conns []net.Conn
}

func (n *network) opt() kgo.Opt { return kgo.Dialer(n.dial) }

func (n *network) dial(ctx context.Context, kind, address string) (net.Conn, error) {
	dial := new(net.Dialer).DialContext
	if n.through != nil {
		dial = n.through.dial
	}
	conn, err := dial(ctx, kind, address)
	if err != nil {
		return nil, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.down {
		_ = conn.Close()
		return nil, &net.OpError{Op: "dial", Net: kind, Err: errors.New("the network is cut")}
	}
	n.conns = append(n.conns, conn)
	return conn, nil
}

// cut closes all connections and refuses new ones, as if the client had
// crashed.
func (n *network) cut() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.down = true
	for _, c := range n.conns {
		_ = c.Close()
	}
}

func (n *network) restore() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.down = false
}

// log is a log of warnings and errors.
type log struct{ testkit.Log }

func (l *log) logger() *slog.Logger { return l.Logger(slog.LevelWarn) }

func (l *log) await(t *testing.T, text string) {
	t.Helper()
	require.Eventually(t, func() bool { return strings.Contains(l.String(), text) }, deadline, tick, "%q should be logged", text)
}

// sinkFunc is a sink that takes everything.
type sinkFunc func(*handler.Delivery)

func (f sinkFunc) Deliver(_ context.Context, d *handler.Delivery) error {
	f(d)
	return nil
}

// startSink runs a source with a custom sink until stop is called.
func startSink(t *testing.T, source *kafka.Source, sink handler.Sink) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	ended := make(chan error, 1)
	go func() { ended <- source.Run(ctx, sink) }()
	stop = sync.OnceFunc(func() { cancel(); require.NoError(t, <-ended) })
	t.Cleanup(stop)
	return stop
}
