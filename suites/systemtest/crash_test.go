package systemtest_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/internal/testkit/services"
)

// Headers that crash a child. Their value is an argument of [child.Crash].
const (
	killHeader   = "kill"    // crashes the handler
	killIDHeader = "kill-id" // crashes Config.ID
)

// crashing crashes the process for a message with killHeader, after its effect
// is written.
func crashing(next handler.Func) handler.Func {
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if err := next(ctx, tx, msg); err != nil {
			return err
		}
		if how, ok := msg.Headers.First(killHeader); ok {
			child.Crash(string(how))
		}
		return nil
	}
}

// crashingID is a Config.ID that crashes the process for a message with
// killIDHeader.
func crashingID(msg *handler.Message) (string, error) {
	if how, ok := msg.Headers.First(killIDHeader); ok {
		child.Crash(string(how))
	}
	return msg.ID, nil
}

// A message crashed every process that received it, and blocked the
// other messages (pg-transactional-outbox; DBOS). After the third crash it
// becomes a dead letter. All others take effect once, and the process keeps
// running.
//
// On a quorum queue, each crash counted against the delivery limit of
// all 50 prefetched messages. The broker dropped healthy messages too
// (rabbitmq-website#2207). Only the crashing message becomes a dead letter.
func TestCrash_MessageKillsTheProcess(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name        string
		kind        string
		destination destination
		header      string
		how         string
	}{
		{name: "KafkaExit", kind: onKafka, destination: destination{partitions: 2}, header: killHeader, how: child.ByExit},
		{name: "QuorumQueueExit", kind: onRabbitMQ, destination: destination{deliveryLimit: 4}, header: killHeader, how: child.ByExit},
		{name: "KafkaStackOverflow", kind: onKafka, destination: destination{partitions: 1}, header: killHeader, how: child.ByStackOverflow},
		{name: "KafkaConfigID", kind: onKafka, destination: destination{partitions: 1}, header: killIDHeader, how: child.ByExit},
		{name: "RabbitMQConcurrentMapWrites", kind: onRabbitMQ, header: killHeader, how: child.ByMapWrites},
		{name: "RabbitMQConfigID", kind: onRabbitMQ, header: killIDHeader, how: child.ByStackOverflow},
	}
	for _, tt := range services.Sample(tests, 2) {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			const n, more, killer = 200, 20, 70
			b := setup(t, tt.kind, tt.destination)
			all := messages(0, n+more)
			all[killer].Headers = handler.Headers{{Name: tt.header, Value: []byte(tt.how)}}
			send(t, b.broker, all[:n]...)
			neighbours := append(ids(all[:killer]), ids(all[killer+1:])...)

			o := order{Source: b.broker.sourceSpec(), UsesConfigID: tt.header == killIDHeader}
			o.Source.Prefetch = 50
			var lastStart time.Time
			deaths, alive := child.RestartUntil(t, func() *child.Process {
				require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT now()`).Scan(&lastStart))
				return b.spawnFor(t, o)
			}, func() bool { return b.count(t) >= n-1 && len(b.allLetters(t)) > 0 })
			require.Equal(t, 3, deaths)

			send(t, b.broker, all[n:]...)
			b.awaitEffects(t, n+more-1)
			alive.Finish(t)
			require.Zero(t, b.broker.left(t), "all are acknowledged")
			b.requireOneEffectEach(t, neighbours)
			letters := b.allLetters(t)
			require.Len(t, letters, 1)
			requireReason(t, letters[0], dlq.Crashed, "the process died repeatedly while it was handling this message")
			require.Equal(t, all[killer].ID, letters[0].Message.ID)
			require.Equal(t, all[killer].Payload, letters[0].Message.Payload)
			surrogate := letters[0].MessageID != dedup.MessageID(all[killer].ID)
			require.Equal(t, o.UsesConfigID, surrogate, "Config.ID is not called again")
			b.requireMarksRemovedSince(t, lastStart)
			if tt.destination.deliveryLimit > 0 {
				dropped, err := b.broker.(*queue).Dropped()
				require.NoError(t, err)
				require.Zero(t, dropped, "dropped by the broker")
			}
		})
	}
}

// requireMarksRemovedSince requires that only messages that were finished before start still have a crash mark.
// A process can die between a message's commit and the removal of its old marks. The message then returns as a
// duplicate, which does not read the journal, and the purge removes those marks.
func (b *testBundle) requireMarksRemovedSince(t *testing.T, start time.Time) {
	t.Helper()
	var n int
	require.NoError(t, b.Pool.QueryRow(t.Context(), `
		SELECT count(*) FROM attempt_journal LEFT JOIN processed_messages USING (consumer_id, message_id)
		WHERE processed_at IS NULL OR processed_at >= $1`, start).Scan(&n))
	require.Zero(t, n, "finished attempts remain in the journal")
}
