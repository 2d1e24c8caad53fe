package systemtest_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

var errFlaky = errors.New("intermittent failure")

// Messages of one key take effect in send order, despite failed attempts, dead
// letters, duplicates, and a change of consumer. On Kafka the two consumers
// overlap, and partitions move. On RabbitMQ the second starts after the first
// has stopped.
func TestOrder_PerKey(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name        string
		kind        string
		destination destination
		exclusive   bool
		overlap     bool
	}{
		{name: "OnePartition", kind: onKafka, destination: destination{partitions: 1}, overlap: true},
		{name: "ExclusiveConsumer", kind: onRabbitMQ, exclusive: true},
		{name: "ThreePartitions", kind: onKafka, destination: destination{partitions: 3}, overlap: true},
		{name: "SingleActiveConsumer", kind: onRabbitMQ, destination: destination{singleActive: true}},
	}
	for _, tt := range services.Sample(tests, 2) {
		t.Run(tt.name, func(t *testing.T) {
			keys, each := 12, services.Size(50, 150)
			b := setup(t, tt.kind, tt.destination)
			var sent, good []*handler.Message
			for n := range each {
				for k := range keys {
					msg := &handler.Message{
						ID: fmt.Sprintf("key %d message %d", k, n), Type: "order.paid",
						Key: fmt.Append(nil, "key ", k), Version: int64(n + 1), Payload: []byte(`{}`),
					}
					sent = append(sent, msg)
					if (n+k)%25 == 24 { // a dead letter does not block its key
						msg.Headers = handler.Headers{{Name: refuseHeader, Value: []byte("1")}}
					} else {
						good = append(good, msg)
					}
					if (n+k)%10 == 9 {
						sent = append(sent, msg)
					}
				}
			}
			// The first consumer may handle all that it is sent, so the last quarter waits until it has stopped.
			quarter := len(sent) / 4
			early, rest, last := sent[:2*quarter], sent[2*quarter:3*quarter], sent[3*quarter:]
			send(t, b.broker, early...)
			var calls atomic.Int64
			failing := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				if err := childHandler()(ctx, tx, msg); err != nil {
					return err
				}
				if calls.Add(1)%7 == 0 { // the handler fails after its write
					return errFlaky
				}
				return nil
			}
			start := func() *running {
				sourceSpec := b.broker.sourceSpec()
				sourceSpec.Exclusive = tt.exclusive
				in := b.inbox(t, b.Pool, failing, inbox.Config{QuickAttempts: 100})
				return b.run(t, in, sourceSpec.source(b.logger()))
			}

			first := start()
			b.awaitEffects(t, len(good)/4)
			var second *running
			if tt.overlap {
				second = start()
			}
			if tt.destination.partitions > 1 {
				testkit.Await(t, "a partition to move while both have work", func() bool {
					few := min(len(rest), 5)
					send(t, b.broker, rest[:few]...)
					rest = rest[few:]
					return second.passed().settled > 0
				})
			}
			send(t, b.broker, rest...)
			first.finish(t)
			if !tt.overlap {
				second = start()
			}
			send(t, b.broker, last...)
			b.awaitEffects(t, len(good))
			second.finish(t)
			b.consumeRest(t)
			require.NotZero(t, first.in.Stats().FailedAttempts)
			require.NotZero(t, second.in.Stats().FailedAttempts)

			b.requireOneEffectEach(t, ids(good))
			b.requireOrder(t, good)
			require.Len(t, b.letters(t), keys*each-len(good))
		})
	}
}
