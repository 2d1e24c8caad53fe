package systemtest_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/faultproxy"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
)

// held is a handler that blocks messages with heldVersion after their write,
// until unblock is called. Their transactions stay open.
type held struct {
	running atomic.Int32
	release chan struct{}
	unblock func() // closes release
}

const heldVersion = 77

func newHeld() *held {
	release := make(chan struct{})
	return &held{release: release, unblock: sync.OnceFunc(func() { close(release) })}
}

func (h *held) handle(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	if err := effect(ctx, tx, msg); err != nil {
		return err
	}
	if msg.Version == heldVersion {
		h.running.Add(1)
		select {
		case <-h.release:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// longHandler is a group member whose handlers outlast all group timeouts.
type longHandler struct {
	*testBundle
	*held
	protocol protocol
	topic    *topic
	source   *kafka.Source
	member   *running
	sent     []*handler.Message // the first ones are held, one in each partition
}

const longPartitions = 2

// setupLong starts the member and waits until it holds a message of each
// partition.
func setupLong(t *testing.T, p protocol, opts func(tp *topic) []kgo.Opt) *longHandler {
	t.Helper()
	b, tp := p.setup(t, longPartitions)
	l := &longHandler{testBundle: b, held: newHeld(), protocol: p, topic: tp}
	hold := messages(0, longPartitions)
	for i, msg := range hold {
		msg.Version, msg.Key = heldVersion, keyIn(i, longPartitions, "held")
	}
	l.send(t, hold...)
	l.source = p.source(tp, kafka.SourceConfig{Logger: b.logger()}, opts(tp)...)
	l.member = b.run(t, b.inbox(t, b.Pool, l.handle, inbox.Config{HandlerTimeout: 5 * waitTimeout}), l.source)
	t.Cleanup(l.unblock)
	testkit.Await(t, "running handlers", func() bool { return l.running.Load() == longPartitions })
	p.requireUsed(t, tp)
	return l
}

func directly(*topic) []kgo.Opt { return nil }

// keyIn returns a key whose messages go to the given one of n partitions.
func keyIn(partition, n int, prefix string) []byte {
	where := kgo.StickyKeyPartitioner(nil).ForTopic("")
	for i := 0; ; i++ {
		key := fmt.Append(nil, prefix, i)
		if where.Partition(&kgo.Record{Key: key}, n) == partition {
			return key
		}
	}
}

func (l *longHandler) send(t *testing.T, msgs ...*handler.Message) {
	t.Helper()
	send(t, l.topic, msgs...)
	l.sent = append(l.sent, msgs...)
}

// second starts another member, whose handlers hold nothing.
func (l *longHandler) second(t *testing.T) (*running, *kafka.Source) {
	t.Helper()
	source := l.protocol.source(l.topic, kafka.SourceConfig{Logger: l.logger()})
	return l.run(t, l.inbox(t, l.Pool, effect, inbox.Config{}), source), source
}

// requireOthersProceed sends messages to all partitions. They must take effect
// while the held handlers run, without being acknowledged.
func (l *longHandler) requireOthersProceed(t *testing.T) {
	t.Helper()
	others := messages(len(l.sent), 20)
	for i, msg := range others {
		msg.Key = keyIn(i%longPartitions, longPartitions, "other")
	}
	l.send(t, others...)
	l.awaitEffects(t, len(l.sent)-longPartitions)
	l.requireHeld(t)
}

// requireHeld requires that the handlers still run, and that no offset is
// committed past them.
func (l *longHandler) requireHeld(t *testing.T) {
	t.Helper()
	require.Equal(t, len(l.sent)-longPartitions, l.count(t), "the handlers still run")
	require.Equal(t, len(l.sent), l.topic.left(t), "acknowledged past a running handler")
}

// requireCleanFinish requires, once the handlers were released, that each
// message took effect once, without a failure.
func (l *longHandler) requireCleanFinish(t *testing.T, members ...*running) {
	t.Helper()
	testkit.AwaitCount(t, "the committed offsets to reach the end", 0, func() int { return l.topic.left(t) })
	for _, m := range members {
		m.finish(t)
		require.Zero(t, m.in.Stats().FailedAttempts)
	}
	l.requireOneEffectEach(t, ids(l.sent))
	require.Empty(t, l.letters(t))
	require.Zero(t, l.topic.left(t), "the offsets stay at the end after shutdown")
}

// A handler outlasted the session timeout and the poll interval. Its
// member was evicted, and the message was redelivered endlessly
// (watermill#210). Here heartbeats and polls do not wait for handlers, so the
// member stays.
func TestLongHandler_MemberStays(t *testing.T) {
	t.Parallel()
	services.Long(t)

	eachProtocol(t, func(t *testing.T, p protocol) {
		l := setupLong(t, p, directly)
		l.requireOthersProceed(t)
		end := time.Now().Add(shortSession + 2*shortRebalance)
		testkit.Await(t, "session and rebalance timeout to pass", func() bool { return time.Now().After(end) })
		l.requireHeld(t)
		l.requireOthersProceed(t)

		l.unblock()
		l.requireCleanFinish(t, l.member)
		require.Equal(t, passed{delivered: len(l.sent), settled: len(l.sent)}, l.member.passed(), "each message was delivered once")
	})
}

// A joining member waited forever for a partition with a running
// handler (spring-kafka#2128). Here it gets the partition. Its copy of the
// message waits for the first member's transaction.
func TestLongHandler_RebalanceCompletes(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	eachProtocol(t, func(t *testing.T, p protocol) {
		l := setupLong(t, p, directly)
		second, source := l.second(t)
		end := time.Now().Add(2 * shortRebalance)
		testkit.Await(t, "both members to have their share, and more than the rebalance timeout to pass", func() bool {
			return l.source.Stats().Partitions == longPartitions/2 && source.Stats().Partitions == longPartitions/2 && time.Now().After(end)
		})
		require.True(t, l.log.Has("released with deliveries in flight"))
		l.requireOthersProceed(t)

		l.unblock()
		l.requireCleanFinish(t, l.member, second)
		require.NotZero(t, second.in.Stats().Duplicates, "the held messages were redelivered")
	})
}

// A member is evicted because the network blocks its heartbeats. Its
// handlers finish after another member has received their messages. Each takes
// effect once.
func TestLongHandler_EvictionIsHarmless(t *testing.T) {
	t.Parallel()
	services.Long(t)

	eachProtocol(t, func(t *testing.T, p protocol) {
		var proxy *faultproxy.Proxy
		l := setupLong(t, p, func(tp *topic) []kgo.Opt {
			opt, through := tp.through(t)
			proxy = through
			return []kgo.Opt{opt}
		})
		proxy.Pause()
		second, source := l.second(t)
		testkit.Await(t, "the other member to have all partitions", func() bool { return source.Stats().Partitions == longPartitions })
		l.requireOthersProceed(t)
		require.Equal(t, longPartitions, l.source.Stats().Partitions, "the first member has not noticed its eviction")

		l.unblock()
		testkit.Await(t, "the first member to settle the held messages", func() bool { return l.member.passed().settled == longPartitions })
		proxy.Resume()
		testkit.Await(t, "both members to have their share", func() bool {
			return l.source.Stats().Partitions == longPartitions/2 && source.Stats().Partitions == longPartitions/2
		})
		l.requireCleanFinish(t, l.member, second)
		require.EqualValues(t, longPartitions, second.in.Stats().Duplicates, "the held messages were redelivered")
	})
}
