package systemtest_test

import (
	"context"
	"errors"
	"flag"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/rabbitmq"
)

// workers is how many handlers run at once: the pool of a bundle has ten
// connections, and two stay free.
const workers = 8

var outageFlag = flag.Duration("outage", 4*time.Second, "how long the database is unavailable")

func outageTime(t *testing.T) time.Duration {
	t.Helper()
	require.GreaterOrEqual(t, *outageFlag, 2*time.Second, "-outage must last several commit intervals")
	return *outageFlag
}

// PostgreSQL was unavailable for a minute under load. Consumers
// acknowledged unstored messages, or exhausted the attempts of healthy ones
// (wolverine#1708; dbos-transact-py#733).
func TestOutage_DatabaseUnavailableUnderLoad(t *testing.T) {
	services.Long(t)

	eachBroker(t, func(t *testing.T, kind string) {
		b := setup(t, kind, destination{partitions: 3})
		pool, proxy := b.through(t)
		source := b.broker.sourceSpec().source(b.logger())
		r := b.run(t, b.inbox(t, pool, effect, inbox.Config{}), source)
		load := startLoad(t, b.broker, func(from int) []*handler.Message { return messages(from, 20) })
		b.awaitEffects(t, 100)

		proxy.Pause() // otherwise a retry could use a connection that is not cut yet
		proxy.Refuse(true)
		proxy.Cut()
		proxy.Resume()
		began := time.Now()
		testkit.Await(t, "the consumer to pause", func() bool { s := r.in.Stats(); return s.Paused && s.Running == 0 })
		settled := r.passed().settled

		half := began.Add(outageTime(t) / 2)
		testkit.Await(t, "half of the outage", func() bool {
			requirePaused(t, b, r, settled)
			return time.Now().After(half)
		})
		sent := load.stop(t)
		acked := len(sent) - b.broker.left(t)
		require.LessOrEqual(t, acked, settled, "acknowledged before it took effect")
		end := began.Add(outageTime(t))
		testkit.Await(t, "the end of the outage", func() bool {
			requirePaused(t, b, r, settled)
			return time.Now().After(end)
		})
		require.Equal(t, acked, len(sent)-b.broker.left(t), "acknowledged while the database was unavailable")
		if kind == onRabbitMQ { // all messages are requeued for other consumers
			require.Equal(t, len(sent)-settled, b.broker.left(t))
			require.Zero(t, r.inFlight())
		}

		proxy.Refuse(false)
		r.awaitSettled(t, len(sent))
		r.finish(t)

		b.requireOneEffectEach(t, sent)
		require.Zero(t, b.broker.left(t))
		require.Zero(t, r.in.Stats().FailedAttempts, "an outage spends no attempt")
		require.Empty(t, b.letters(t))
		require.LessOrEqual(t, r.mostReturns(), 1, "given back more than once")
		if source, ok := source.(*rabbitmq.Source); ok {
			require.Zero(t, source.Stats().Failures, "the connection to the broker stays")
		}
	})
}

// requirePaused requires that no message settles or fails during the outage.
func requirePaused(t *testing.T, b *testBundle, r *running, settled int) {
	t.Helper()
	s := r.in.Stats()
	require.True(t, s.Paused)
	require.Zero(t, s.FailedAttempts)
	require.Zero(t, s.Dead)
	require.Equal(t, settled, r.passed().settled, "settled while the database was unavailable")
	effects := b.count(t)
	require.LessOrEqual(t, settled, effects, "settled and took no effect")
	require.LessOrEqual(t, effects, settled+workers, "more unsettled effects than lost COMMIT replies can explain")
}

// load sends small batches of messages until it is stopped.
type load struct {
	cancel context.CancelFunc
	ended  sync.WaitGroup

	// sent and err may be read only after ended is done.
	sent []string
	err  error
}

func startLoad(t *testing.T, b broker, next func(from int) []*handler.Message) *load {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	l := &load{cancel: cancel}
	l.ended.Go(func() {
		ticker := time.NewTicker(50 * time.Millisecond)
		defer ticker.Stop()
		for l.err == nil {
			select {
			case <-ctx.Done():
				return
			case <-ticker.C:
			}
			msgs := next(len(l.sent))
			l.err = errors.Join(b.Publish(context.WithoutCancel(ctx), msgs)...)
			l.sent = append(l.sent, ids(msgs)...)
		}
	})
	t.Cleanup(func() { cancel(); l.ended.Wait() })
	return l
}

// stop ends the load and returns the ids of the confirmed messages.
func (l *load) stop(t *testing.T) []string {
	t.Helper()
	l.cancel()
	l.ended.Wait()
	require.NoError(t, l.err)
	return l.sent
}
