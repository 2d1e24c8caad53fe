package systemtest_test

import (
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/faultproxy"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
)

// A broker that accepts connections but never responds causes no immediate
// error. With the default timeouts, Run logs that the broker is unreachable. It
// still shuts down on request, and recovers when the broker responds.
func TestBlackHole_AtStart(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, onKafka, destination{})
	tp := b.broker.(*topic)
	opt, proxy := tp.through(t)
	proxy.BlackHole(true)
	sent := messages(0, 10)
	send(t, tp, sent...)
	start := func() *running {
		logs := &testkit.Log{}
		source := tp.Source(kafka.SourceConfig{Logger: logs.Logger(slog.LevelWarn)}, opt)
		r := b.run(t, b.inbox(t, b.Pool, effect, inbox.Config{}), source)
		testkit.Await(t, "a log line that names the broker", func() bool {
			return logs.Has("level=ERROR", "Kafka cannot be reached; retrying", tp.Brokers[0], "check that the brokers are running")
		})
		return r
	}

	gone := start()
	gone.finish(t)
	require.Zero(t, gone.passed())

	later := start()
	proxy.BlackHole(false) // existing connections stay unresponsive
	later.awaitSettled(t, len(sent))
	later.finish(t)
	b.requireOneEffectEach(t, ids(sent))
	require.Zero(t, tp.left(t))
}

// blackHole is a group member whose broker stops responding while a handler
// runs.
type blackHole struct {
	*testBundle
	*held
	topic  *topic
	proxy  *faultproxy.Proxy
	member *running
	sent   []*handler.Message
}

// setupBlackHole blocks the broker, waits until Run logs that, and releases the
// handler. Its message cannot be acknowledged, and 10 more messages remain
// unfetched.
func setupBlackHole(t *testing.T, p protocol) *blackHole {
	t.Helper()
	b, tp := p.setup(t, 2)
	opt, proxy := tp.through(t)
	h := &blackHole{testBundle: b, held: newHeld(), topic: tp, proxy: proxy, sent: messages(0, 21)}
	h.sent[10].Version = heldVersion
	send(t, tp, h.sent[:10]...)
	source := p.source(tp, kafka.SourceConfig{Logger: b.logger()}, opt, kgo.RequestTimeoutOverhead(time.Second))
	h.member = b.run(t, b.inbox(t, b.Pool, h.handle, inbox.Config{HandlerTimeout: 5 * waitTimeout}), source)
	t.Cleanup(h.unblock)
	testkit.Await(t, "the settled messages to be committed", func() bool { return h.member.passed().settled == 10 && tp.left(t) == 0 })
	send(t, tp, h.sent[10])
	testkit.Await(t, "a running handler", func() bool { return h.running.Load() == 1 })

	proxy.BlackHole(true) // new connections hang
	proxy.Pause()         // existing connections hang
	send(t, tp, h.sent[11:]...)
	testkit.Await(t, "a log line", func() bool {
		return b.log.Has("level=ERROR", "check that the brokers are running") || b.log.Has("level=ERROR", "check the brokers' health")
	})
	require.Error(t, source.Stats().LastError)
	h.unblock()
	h.member.awaitSettled(t, 11)
	require.Equal(t, 11, tp.left(t))
	return h
}

// The broker responds again, and the member resumes. Requests sent during the
// outage may arrive late.
func TestBlackHole_Recovers(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	eachProtocol(t, func(t *testing.T, p protocol) {
		h := setupBlackHole(t, p)
		h.proxy.BlackHole(false)
		h.proxy.Resume()
		h.awaitEffects(t, len(h.sent))
		testkit.AwaitCount(t, "the committed offsets to reach the end", 0, func() int { return h.topic.left(t) })
		h.member.finish(t)

		h.requireOneEffectEach(t, ids(h.sent))
		require.Zero(t, h.member.in.Stats().FailedAttempts)
		require.Empty(t, h.letters(t))
		require.Zero(t, h.topic.left(t), "the offsets stay at the end after shutdown")
	})
}

// The member shuts down during the outage. Its unacknowledged message is
// redelivered and recognised as a duplicate.
func TestBlackHole_Shutdown(t *testing.T) {
	t.Parallel()
	services.Long(t)

	eachProtocol(t, func(t *testing.T, p protocol) {
		h := setupBlackHole(t, p)
		h.member.finish(t)
		require.Equal(t, 11, h.topic.left(t))

		next := h.run(t, h.inbox(t, h.Pool, effect, inbox.Config{}), p.source(h.topic, kafka.SourceConfig{Logger: h.logger()}))
		next.awaitSettled(t, 11)
		next.finish(t)
		h.requireOneEffectEach(t, ids(h.sent))
		require.EqualValues(t, 1, next.in.Stats().Duplicates)
		require.Zero(t, h.member.in.Stats().FailedAttempts)
		require.Empty(t, h.letters(t))
		require.Zero(t, h.topic.left(t))
	})
}
