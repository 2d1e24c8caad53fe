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

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// One key received most messages and another kept failing, which
// delayed unrelated keys (watermill#547; parallel-consumer#266). Here all keys
// share one partition, with the busy keys first. The cold keys finish while the
// hot key is blocked and the failing key still fails.
func TestHotKey_ColdKeysDoNotWait(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const hot, failing = 200, 50
	cold := services.Size(40, 300)
	b := setup(t, onKafka, destination{partitions: 1})
	var sent []*handler.Message
	queue := func(n int, key func(i int) string) {
		for i := range n {
			msg := messages(len(sent), 1)[0]
			msg.Key, msg.Version = []byte(key(i)), int64(len(sent))
			sent = append(sent, msg)
		}
	}
	queue(hot, func(int) string { return "hot" })
	queue(failing, func(int) string { return "failing" })
	queue(cold, func(i int) string { return fmt.Sprint("cold ", i) })
	send(t, b.broker, sent...)

	var failures atomic.Int64
	coldDone := make(chan struct{})
	unblock := sync.OnceFunc(func() { close(coldDone) })
	// Two workers: the hot key has one of them all the time.
	r := b.start(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if err := effect(ctx, tx, msg); err != nil {
			return err
		}
		switch string(msg.Key) {
		case "hot":
			select {
			case <-coldDone:
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		case "failing":
			select {
			case <-coldDone:
			default:
				failures.Add(1)
				return errFlaky
			}
		}
		return nil
	}, inbox.Config{Workers: 2, QuickAttempts: 1_000_000, QuickDelay: 20 * time.Millisecond, QuickMaxDelay: 20 * time.Millisecond, HandlerTimeout: 5 * waitTimeout})
	t.Cleanup(unblock)
	b.awaitEffects(t, cold)
	effects := b.effects(t)
	require.Len(t, effects, cold)
	for _, msg := range sent[hot+failing:] {
		require.Contains(t, effects, msg.ID, "a cold key is blocked")
	}
	testkit.Await(t, "the failing key to be retried", func() bool { return failures.Load() > 1 })
	require.Equal(t, len(sent), b.broker.left(t), "the busy keys hold back the committed offset")

	unblock()
	r.awaitSettled(t, len(sent))
	r.finish(t)
	b.requireOneEffectEach(t, ids(sent))
	b.requireOrder(t, sent)
	require.EqualValues(t, failures.Load(), r.in.Stats().FailedAttempts)
	require.Equal(t, passed{delivered: len(sent), settled: len(sent)}, r.passed(), "each message was delivered once")
	require.Empty(t, b.letters(t))
	require.Zero(t, b.broker.left(t))
}
