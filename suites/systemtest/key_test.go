package systemtest_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/rabbitmq"
)

// A producer names the customer only in the payload. Some messages fail once and are stored for
// their retries, and each customer's messages still take effect in order.
func TestKey_ProducerSendsNone(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, want := setup(t, onRabbitMQ, destination{singleActive: true}), keyedMessages(0, 100)
	for _, msg := range want {
		keyless := *msg
		keyless.Key, keyless.Payload = nil, msg.Key
		send(t, b.broker, &keyless)
	}
	in := b.inbox(t, b.Pool, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.Version%7 == 0 && handler.CauseFrom(ctx).Attempt == 1 {
			return errors.New("not yet")
		}
		return effect(ctx, tx, msg)
	}, inbox.Config{
		Key:      func(msg *handler.Message) []byte { return msg.Payload },
		Ordering: inbox.Strict, QuickAttempts: 1, Retry: inbox.Retry{Delay: 20 * time.Millisecond},
	})
	config := b.broker.sourceSpec().rabbitmq(b.logger())
	config.SingleActiveConsumer = true

	b.run(t, in, rabbitmq.NewSource(config))

	b.awaitEffects(t, len(want))
	b.requireOrder(t, want)
}
