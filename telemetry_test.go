package semel_test

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/outbox"
)

// meter is a telemetry without traces.
type meter struct {
	settled   atomic.Int64
	consumers []*inbox.Inbox
	relays    []*outbox.Relay
}

func (m *meter) AddConsumer(in *inbox.Inbox) { m.consumers = append(m.consumers, in) }

func (m *meter) AddRelay(r *outbox.Relay) { m.relays = append(m.relays, r) }

func (m *meter) Observe(_ context.Context, e inbox.Event) {
	if e.Kind == inbox.Settled {
		m.settled.Add(1)
	}
}

// tracer is a telemetry that counts calls of Process, and sends events to a broker of its own.
type tracer struct {
	meter
	calls  atomic.Int64
	broker broker
}

func (tr *tracer) StartStep(ctx context.Context, s inbox.Step) (context.Context, func(handler.Outcome, error)) {
	if s.Kind == inbox.StepCall {
		tr.calls.Add(1)
	}
	return ctx, func(handler.Outcome, error) {}
}

func (tr *tracer) Publisher(handler.Publisher) handler.Publisher { return &tr.broker }

// One consumer has no settings, one has its own observer and tracer, and one names the telemetry again.
func TestTelemetry_ReachesEachPartOnce(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var telemetry, own tracer
	b.cfg.Telemetry = &telemetry
	b.cfg.Consumers = append(b.cfg.Consumers, b.consumer("own", b.writeEvent), b.consumer("again", b.writeEvent))
	b.cfg.Consumers[1].Config.Observer, b.cfg.Consumers[1].Config.Tracer = inbox.ObserverFunc(own.Observe), &own
	b.cfg.Consumers[2].Config.Observer = &telemetry
	r := b.start(t)

	for _, in := range telemetry.consumers {
		_, err := in.Process(t.Context(), &handler.Message{ID: in.Consumer()})
		require.NoError(t, err)
	}
	require.NoError(t, r.stop(t))

	require.Equal(t, []int64{3, 2}, []int64{telemetry.settled.Load(), telemetry.calls.Load()})
	require.Equal(t, []int64{1, 1}, []int64{own.settled.Load(), own.calls.Load()})
	require.Len(t, telemetry.relays, 1)
	require.Same(t, r.Relay(b.db.Schema), telemetry.relays[0])
	require.ElementsMatch(t, []string{payments, "own", "again"}, telemetry.broker.payloads())
	require.Equal(t, 1, b.broker.closed(), "a wrapper need not pass Close on")
}

func TestTelemetry_GetsNoPartOfARefusedService(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var telemetry tracer
	b.cfg.Telemetry, b.cfg.Relays[0].Publisher = &telemetry, nil

	_, err := semel.New(b.pool, b.cfg)

	require.ErrorContains(t, err, "publisher is nil")
	require.Empty(t, telemetry.consumers)
}
