package systemtest_test

import (
	"context"
	"errors"
	"maps"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// groupTracer records the Kafka group of each outermost step.
type groupTracer struct {
	mu     sync.Mutex
	groups map[inbox.StepKind]string
}

func (g *groupTracer) StartStep(ctx context.Context, s inbox.Step) (context.Context, func(handler.Outcome, error)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if s.Causes == nil {
		g.groups[s.Kind] = control.Group(ctx)
	}
	return ctx, nil
}

func (g *groupTracer) seen() map[inbox.StepKind]string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return maps.Clone(g.groups)
}

// A delivery fails and is retried from the inbox. Its handler passes a message to another
// consumer. Only the delivery from Kafka belongs to a group.
func TestTrace_OnlyKafkaDeliveriesHaveAGroup(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	eachBroker(t, func(t *testing.T, kind string) {
		b, tracer := setup(t, kind, destination{}), &groupTracer{groups: map[inbox.StepKind]string{}}
		other, err := inbox.New(b.Pool, "billing", effect, inbox.Config{Schema: b.Schema, Tracer: tracer, Logger: b.logger()})
		require.NoError(t, err)
		send(t, b.broker, messages(0, 1)...)

		b.start(t, func(ctx context.Context, _ pgx.Tx, _ *handler.Message) error {
			if handler.CauseFrom(ctx).Attempt > 1 {
				return nil
			}
			_, err := other.Process(ctx, &handler.Message{ID: "nested"})
			return errors.Join(err, errors.New("not yet"))
		}, inbox.Config{Tracer: tracer, QuickAttempts: 1, Retry: inbox.Retry{Delay: time.Millisecond}})

		testkit.Await(t, "three kinds of steps", func() bool { return len(tracer.seen()) == 3 })
		require.Equal(t, map[inbox.StepKind]string{
			inbox.StepDelivery: b.broker.sourceSpec().Topic.Group, inbox.StepCall: "", inbox.StepStored: "",
		}, tracer.seen())
	})
}
