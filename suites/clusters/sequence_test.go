package clusters_test

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/transports/kafka"
)

// In the situations of this file, the producer's database loses commits, and new events
// reuse the seq of lost ones. Ghosts are expected, but all other events keep their order.

// gap is the number of changes that a lagging standby lacks. It exceeds the 32 values by
// which a sequence is logged ahead.
const gap = 300

// finishWithGhosts ends a situation in which the failover has removed changes.
func (h *harness) finishWithGhosts(removed int) {
	h.t.Helper()
	h.note("removed", removed)
	count := h.count()
	count.Ghosts = 0
	require.Zero(h.t, count, "PROMISE BROKEN")
	h.requireNoAlarm()
	require.Greater(h.t, removed, gap/2, "the situation did not happen: the standby did not lag")
}

func TestLostEvents_SequenceGoesBack(t *testing.T) {
	eachVariant(t, []variant{plain, twoOfEach, relayOnLog}, func(t *testing.T, s setup) {
		s.failing, s.asynchronous = producersDatabase, true
		h := start(t, s)

		h.pair.Standby.Stop()
		h.awaitChanges(gap)
		removed, promoted := h.failover()

		h.awaitResume(promoted)
		h.awaitChanges(gap)
		h.finishWithGhosts(removed)
	})
}

// Kafka is unavailable during the failover, and the relay reconnects only after the writers
// have passed the old seq. So it never sees the sequence go back.
func TestLostEvents_RelayReconnectsLate(t *testing.T) {
	topic, network := topicBehindNetwork(t)
	h := start(t, setup{transport: topic, failing: producersDatabase, asynchronous: true, route: oneName})
	h.pair.Standby.Stop()
	h.awaitChanges(gap)
	network.setDown(true)
	h.await("an outage of the relay", func() bool { return h.relays[0].relay.Stats().Outages > 0 })
	const lastSeq = `SELECT max(seq) FROM semel.outbox`
	before := pgserver.Query[int64](t, h.pair.Primary, lastSeq)

	h.failingDB.name.Refuse(true)
	removed, _ := h.failover()
	h.pair.Primary.Await(t, `SELECT (`+lastSeq+`) > $1`, before+gap)
	h.failingDB.name.Refuse(false)
	h.pair.Primary.Await(t, `SELECT count(*) > 0 FROM pg_stat_activity WHERE usename = $1`, relayRole)
	time.Sleep(window)
	network.setDown(false)

	h.awaitResume(time.Now())
	h.finishWithGhosts(removed)
}

// The relay still holds lost events in memory when new events get their seq.
// It must not take the new ones as already read.
func TestLostEvents_SeqReusedInMemory(t *testing.T) {
	const attemptTimeout = 15 * time.Second // outlasts the stall, so that the relay keeps its events
	topic, network := topicBehindNetwork(t, kafka.WithinAttempt(attemptTimeout)...)
	h := start(t, setup{transport: topic, failing: producersDatabase, asynchronous: true, attemptTimeout: attemptTimeout})
	h.pair.Standby.Stop()
	h.awaitChanges(gap / 3)
	network.stall.Lock()
	resume := sync.OnceFunc(network.stall.Unlock)
	defer resume()
	h.awaitChanges(gap / 3)

	removed, _ := h.failover()
	h.awaitChanges(gap)
	resume()

	h.awaitResume(time.Now())
	h.finishWithGhosts(removed)
}

// network is the relay's way to Kafka. It is safe for concurrent use.
type network struct {
	// stall holds all writes back while it is locked.
	stall sync.RWMutex

	mu    sync.Mutex // guards the fields below
	down  bool
	conns []net.Conn
}

type stallingConn struct {
	net.Conn
	stall *sync.RWMutex
}

func (c stallingConn) Write(p []byte) (int, error) {
	c.stall.RLock()
	defer c.stall.RUnlock()
	return c.Conn.Write(p)
}

// topicBehindNetwork creates a topic that the relay reaches through a network.
func topicBehindNetwork(t *testing.T, options ...kgo.Opt) (*kafkaTopic, *network) {
	t.Helper()
	situation(t)
	topic, n := sharedKafka(t), &network{}
	topic.producerOptions = append([]kgo.Opt{kgo.Dialer(n.dial)}, options...)
	return topic, n
}

func (n *network) dial(ctx context.Context, kind, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, kind, address)
	if err != nil {
		return nil, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.down {
		_ = conn.Close()
		return nil, &net.OpError{Op: "dial", Net: kind, Err: errors.New("the network is down")}
	}
	n.conns = append(n.conns, conn)
	return stallingConn{Conn: conn, stall: &n.stall}, nil
}

// setDown also closes the open connections.
func (n *network) setDown(down bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.down = down
	for _, conn := range n.conns {
		_ = conn.Close()
	}
	n.conns = nil
}
