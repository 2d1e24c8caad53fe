package jetstream_test

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/internal/testkit/services"
)

const victimRole child.Role[victimArgs] = "victim"

type victimArgs struct {
	NATS, Database, Schema string

	Job   string // "relay", or the kind of consumer: "ordered" or "shared"
	Point string
}

// victim consumes or relays, and kills itself at args.Point, which is a name and its number:
//
//	handler  after a handler's write, before the commit
//	+ACK     after a commit, before its acknowledgement is sent
//	$JS.ACK  when fresh messages arrive
//	HPUB     before a relay sends an event
//	"seq"    when a stream's confirmation arrives, before the relay records it
func victim(ctx context.Context, args victimArgs) error {
	child.ExitWithParent()
	var trap trap
	if _, err := fmt.Sscan(args.Point, &trap.point, &trap.nth); err != nil {
		return err
	}
	config, err := pgxpool.ParseConfig(args.Database)
	if err != nil {
		return err
	}
	config.MaxConns = 6
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return err
	}
	defer pool.Close()
	url, schema := args.NATS, args.Schema
	if args.Job == "relay" {
		return runRelay(ctx, pool, schema, StreamRelay(url, nats.SetCustomDialer(&trap)).Publisher)
	}
	source := orderedSource(url, args.Job == "ordered", nats.SetCustomDialer(&trap))
	return runInbox(ctx, pool, schema, source, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		defer trap.pass([]byte("handler"))
		return effect(ctx, tx, msg)
	})
}

// trap kills the process when point passes for the nth time. It watches the traffic of its connections.
type trap struct {
	point  string
	nth    int64
	passed atomic.Int64
}

func (t *trap) pass(traffic []byte) {
	if t.passed.Add(int64(bytes.Count(traffic, []byte(t.point)))) >= t.nth {
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
	}
}

func (t *trap) Dial(network, address string) (net.Conn, error) {
	conn, err := net.Dial(network, address)
	if err != nil {
		return nil, err
	}
	return trappedConn{Conn: conn, trap: t}, nil
}

type trappedConn struct {
	net.Conn
	trap *trap
}

func (c trappedConn) Write(p []byte) (int, error) {
	c.trap.pass(p)
	return c.Conn.Write(p)
}

func (c trappedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.trap.pass(p[:n])
	return n, err
}

// killPair starts two victims, and calls feed until both have killed themselves.
func (b *testBundle) killPair(t *testing.T, job string, points [2]string, feed func()) {
	t.Helper()
	var victims []*child.Process
	for _, point := range points {
		victims = append(victims, victimRole.Spawn(t, victimArgs{NATS: b.url, Database: b.URL, Schema: b.Schema, Job: job, Point: point}))
	}
	for _, p := range victims {
		testkit.AwaitEvery(t, "the kill", child.Timeout, 4*pollDelay, func() bool {
			select {
			case <-p.Exited():
				return true
			default:
				feed()
				return false
			}
		})
		require.True(t, p.KilledBy(syscall.SIGKILL), p.Status())
	}
}

// Two replicas at a time die before a commit, between a commit and its acknowledgement, or with fresh messages.
func TestKills_Consumer(t *testing.T) {
	t.Parallel()

	eachOrder(t, func(t *testing.T, ordered bool) {
		b := setup(t, newBroker(t, natsjs.ConsumerConfig{AckWait: time.Second, MaxAckPending: maxAckPending(ordered)}))
		job := map[bool]string{false: "shared", true: "ordered"}[ordered]
		points := []string{"handler 7", "+ACK 2", "$JS.ACK 15", "handler 23", "+ACK 12"}
		for kill := 0; kill < services.Size(10, 100); kill += 2 {
			b.feed(t, 40)
			b.killPair(t, job, [2]string{points[kill%len(points)], points[(kill+1)%len(points)]}, func() {
				b.replayCrashed(t)
				b.feed(t, 2)
			})
		}

		b.replica(t, orderedSource(b.url, ordered), effect)
		testkit.AwaitCount(t, "waiting or crashed messages", 0, func() int {
			time.Sleep(pollDelay)
			return b.waiting(t) + b.replayCrashed(t)
		})
		b.requirePromise(t, ordered)
	})
}

// replayCrashed does an operator's job: a healthy message becomes a dead letter if it runs during three kills.
func (b *testBundle) replayCrashed(t *testing.T) int {
	t.Helper()
	rows, _ := b.Pool.Query(t.Context(), "SELECT id FROM dead_letters WHERE state = 'open' AND reason = 'crashed'")
	ids, err := pgx.CollectRows(rows, pgx.RowTo[int64])
	require.NoError(t, err)
	for _, id := range ids {
		t.Logf("replay of dead letter %d: %v", id, inboxstore.New(b.Schema).Replay(t.Context(), b.Pool, id, "test"))
	}
	return len(ids)
}

// Two relays at a time die before they send an event, or before they record its confirmation.
// The stream's duplicate window is short, so that repeats reach the consumer.
func TestKills_Relay(t *testing.T) {
	t.Parallel()

	b := setup(t, newBroker(t, natsjs.ConsumerConfig{MaxAckPending: 1}))
	b.limitStream(t, func(c *natsjs.StreamConfig) { c.Duplicates = 100 * time.Millisecond })
	b.replica(t, orderedSource(b.url, true), effect)
	for kill := 0; kill < services.Size(6, 40); kill += 2 {
		b.write(t, 40)
		b.killPair(t, "relay", [2]string{fmt.Sprint("HPUB ", 25+kill), fmt.Sprint(`"seq" `, 10+kill)}, func() { b.write(t, 2) })
	}

	b.relay(t)

	b.requirePromise(t, true)
	require.Greater(t, int(b.stream(t).State.Msgs), b.sent, "the kills have caused no repeat")
}

// While a relay and two replicas work, the server that leads the stream is killed, and later comes back.
// The next round kills the leader of the consumer.
func TestCluster_LeaderIsKilled(t *testing.T) {
	t.Parallel()

	eachOrder(t, func(t *testing.T, ordered bool) {
		if ordered {
			services.Long(t)
		}
		b := setup(t, newCluster(t, natsjs.ConsumerConfig{AckWait: ackWait, MaxAckPending: maxAckPending(ordered)}))
		b.relay(t)
		for range 2 {
			b.replica(t, orderedSource(b.url, ordered), effect)
		}
		// work adds load until 100 further events, which were all written after its call, have taken effect.
		work := func(what string) {
			newer := fmt.Sprint("effects WHERE version > ", b.sent)
			testkit.AwaitEvery(t, what, child.Timeout, 4*pollDelay, func() bool {
				if b.sent-b.count(t, "effects") < 300 {
					b.write(t, 40)
				}
				return b.count(t, newer) >= 100
			})
		}

		for round := range services.Size(2, 6) {
			work("effects on three servers")
			leader := b.leader(t, round%2 == 0)
			b.write(t, 200)
			effects := b.count(t, "effects")
			testkit.Await(t, "the start of the burst", func() bool { return b.count(t, "effects") > effects })
			leader.kill()
			work("effects without the leader")
			leader.start(t)
		}

		b.requirePromise(t, ordered)
		require.Zero(t, b.count(t, "dead_letters"))
	})
}

// leader waits until all replicas are current, and returns the leader of the stream, or else of the consumer.
func (b *testBundle) leader(t *testing.T, ofStream bool) *server {
	t.Helper()
	isWhole := func(c *natsjs.ClusterInfo) bool {
		return c != nil && c.Leader != "" && !slices.ContainsFunc(c.Replicas, func(p *natsjs.PeerInfo) bool { return !p.Current })
	}
	var stream, consumer *natsjs.ClusterInfo
	await(t, "current replicas", func() bool {
		stream, consumer = b.stream(t).Cluster, b.consumer(t).Cluster
		return isWhole(stream) && isWhole(consumer)
	})
	name := consumer.Leader
	if ofStream {
		name = stream.Leader
	}
	return b.servers[slices.IndexFunc(b.servers, func(s *server) bool { return s.name == name })]
}
