package systemtest_test

import (
	"context"
	"errors"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// Records up to 99 were done while record 50 still failed. The highest
// offset was committed, so a restart lost record 50 (franz-go#128, #1055).
func TestOffset_StaysAtTheLowestInFlight(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const total, failing = 100, 50
	b := setup(t, onKafka, destination{partitions: 1})
	topic := b.broker.(*topic)
	sent := messages(0, total)
	send(t, topic, sent...)
	fixed := make(chan struct{})
	r := b.start(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.ID == sent[failing].ID {
			select {
			case <-fixed:
			default:
				return errors.New("not yet")
			}
		}
		return effect(ctx, tx, msg)
	}, inbox.Config{QuickAttempts: 1_000_000})
	r.awaitSettled(t, total-1)
	testkit.Await(t, "a commit", func() bool { return topic.committed(t)[0] >= failing })
	failed := r.in.Stats().FailedAttempts
	testkit.Await(t, "many more attempts", func() bool { return r.in.Stats().FailedAttempts > failed+50 }) // longer than a commit interval
	require.EqualValues(t, failing, topic.committed(t)[0])

	close(fixed)
	r.awaitSettled(t, total)
	r.finish(t)

	require.EqualValues(t, total, topic.committed(t)[0])
	b.requireOneEffectEach(t, ids(sent))
}
