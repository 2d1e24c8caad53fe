package systemtest_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/rabbitmq"
)

// Only the active replica of a classic queue could not reach a gate. It kept its started messages
// for trials, and with them the queue, so the healthy standby never got a message.
func TestOrder_StandbyTakesOverAtClosedGate(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name        string
		destination destination
	}{
		{name: "ClassicSingleActive", destination: destination{singleActive: true}},
		{name: "ClassicExclusive"},
		{name: "QuorumSingleActive", destination: destination{singleActive: true, deliveryLimit: 20}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t, onRabbitMQ, tt.destination)
			sent := keyedMessages(0, 100)
			send(t, b.broker, sent...)
			config := b.broker.sourceSpec().rabbitmq(b.logger())
			config.SingleActiveConsumer, config.Exclusive = tt.destination.singleActive, !tt.destination.singleActive
			config.HoldTime = 100 * time.Millisecond
			start := func(d *dependency) *running {
				cfg := inbox.Config{Prepare: d.prepare, Gates: []*breaker.Breaker{d.breaker}, Ordering: inbox.Strict, QuickAttempts: 100}
				return b.run(t, b.inbox(t, b.Pool, effect, cfg), rabbitmq.NewSource(config))
			}
			unreachable := newDependency(t)
			unreachable.down.Store(true)
			active := start(unreachable)
			testkit.Await(t, "a pause", func() bool { return active.in.Stats().Paused })

			start(newDependency(t))

			b.awaitEffects(t, len(sent))
			unreachable.down.Store(false)
			testkit.Await(t, "the kept messages to end", func() bool { return active.inFlight() == 0 })
			b.requireOneEffectEach(t, ids(sent))
			b.requireOrder(t, sent)
		})
	}
}

// One process was the only reader of an ordinary queue. At a restart or an outage it requeued
// its messages one by one, and later messages of their keys overtook them.
func TestOrder_OnlyReader(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	queues := []struct {
		name      string
		arguments amqp.Table
	}{
		{name: "Classic"},
		{name: "Quorum", arguments: amqp.Table{"x-queue-type": "quorum", "x-delivery-limit": 20}},
		{name: "Unlimited", arguments: amqp.Table{"x-queue-type": "quorum"}},
	}
	if brokertest.RabbitMQMajor(t, services.RabbitMQ(t)) >= 4 {
		queues[2].arguments["x-delivery-limit"] = -1
	}
	for _, tt := range services.Sample(queues, 2) {
		for _, fault := range services.Sample([]string{"Restart", "GateOutage", "DatabaseOutage", "RestartInOutage"}, 2) {
			t.Run(tt.name+fault, func(t *testing.T) {
				t.Parallel()

				const perRound = 60
				rounds := services.Size(2, 8)
				b := setupDatabase(t)
				b.broker = &queue{brokertest.NewQueue(t, brokertest.QueueConfig{Arguments: tt.arguments})}
				config := b.broker.sourceSpec().rabbitmq(b.logger())
				config.Prefetch = perRound / 2
				pool, proxy := b.through(t)
				d := newDependency(t)
				var r *running
				var sending sync.Mutex // guards strike
				var strike func()
				striking := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
					sending.Lock() // the fault needs a backlog
					if strike != nil && msg.Version%perRound >= perRound/6 {
						strike()
						strike = nil
					}
					sending.Unlock()
					return effect(ctx, tx, msg)
				}
				start := func() {
					cfg := inbox.Config{Prepare: d.prepare, Gates: []*breaker.Breaker{d.breaker}, QuickAttempts: 100}
					r = b.run(t, b.inbox(t, pool, striking, cfg), rabbitmq.NewSource(config))
				}
				awaitPause := func() { testkit.Await(t, "a pause", func() bool { return r.in.Stats().Paused }) }
				sent := messages(0, rounds*perRound)
				for i, msg := range sent {
					msg.Key, msg.Version = []byte{'a' + byte(i%5)}, int64(i+1)
				}

				start()
				for from := 0; from < len(sent); from += perRound {
					sendWith := func(f func()) {
						sending.Lock()
						defer sending.Unlock()
						strike = f
						send(t, b.broker, sent[from:from+perRound]...)
					}
					switch fault {
					case "Restart":
						sendWith(r.stop)
						require.NoError(t, r.ended(t))
						start()
					case "DatabaseOutage":
						sendWith(func() { proxy.Refuse(true); proxy.Cut() })
						awaitPause()
						proxy.Refuse(false)
					default:
						sendWith(func() { d.down.Store(true) })
						awaitPause()
						if fault == "RestartInOutage" {
							r.finish(t)
							start()
						}
						d.down.Store(false)
					}
					b.awaitEffects(t, from+perRound)
				}

				b.requireOneEffectEach(t, ids(sent))
				b.requireOrder(t, sent)
			})
		}
	}
}
