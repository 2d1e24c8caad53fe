package inbox_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

func TestObservers(t *testing.T) {
	t.Parallel()

	var calls []string
	named := func(name string) inbox.Observer {
		return inbox.ObserverFunc(func(_ context.Context, e inbox.Event) { calls = append(calls, name+" "+e.Consumer) })
	}
	broken := inbox.ObserverFunc(func(context.Context, inbox.Event) { panic("broken") })
	all := inbox.Observers(named("first"), nil, broken, named("last"))

	require.PanicsWithValue(t, "broken", func() { all.Observe(t.Context(), inbox.Event{Consumer: "shipping"}) }, "the engine logs the panic")

	require.Equal(t, []string{"first shipping", "last shipping"}, calls)
}

type stepTracer func(context.Context, inbox.Step) (context.Context, func(handler.Outcome, error))

func (f stepTracer) StartStep(ctx context.Context, s inbox.Step) (context.Context, func(handler.Outcome, error)) {
	return f(ctx, s)
}

type stepPathKey struct{}

// stepLog records each ended step with the steps that enclose it.
type stepLog struct {
	mu    sync.Mutex
	ended []string
}

func (l *stepLog) StartStep(ctx context.Context, s inbox.Step) (context.Context, func(handler.Outcome, error)) {
	names := map[inbox.StepKind]string{inbox.StepCall: "call", inbox.StepPrepare: "prepare", inbox.StepHandle: "handle", inbox.StepBatch: "batch"}
	path, _ := ctx.Value(stepPathKey{}).(string)
	path += "/" + names[s.Kind]
	return context.WithValue(ctx, stepPathKey{}, path), func(outcome handler.Outcome, err error) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.ended = append(l.ended, fmt.Sprintf("%s %s causes=%d outcome=%d %v", s.Message.ID, path, len(s.Causes), outcome, err))
	}
}

func TestTracer_Steps(t *testing.T) {
	t.Parallel()

	b, steps := setup(t), &stepLog{}
	var paths []any
	in := b.Inbox(t, func(ctx context.Context, _ pgx.Tx, _ *handler.Message) error {
		paths = append(paths, ctx.Value(stepPathKey{}))
		if len(paths) == 1 {
			return errors.New("first")
		}
		return nil
	}, inbox.Config{
		Tracer:  steps,
		ID:      func(msg *handler.Message) (string, error) { return msg.ID, nil },
		Prepare: func(context.Context, *handler.Message) error { return nil },
	})

	for range 2 {
		_, err := in.Process(t.Context(), &handler.Message{ID: "m"})
		require.NoError(t, err)
	}

	require.Equal(t, []string{
		"m /call/prepare causes=1 outcome=0 <nil>",
		"m /call/handle causes=1 outcome=0 first",
		"m /call/prepare causes=1 outcome=0 <nil>",
		"m /call/handle causes=1 outcome=0 <nil>",
		"m /call causes=0 outcome=1 <nil>",
		"m /call causes=0 outcome=6 <nil>",
	}, steps.ended)
	require.Equal(t, []any{"/call/handle", "/call/handle"}, paths)
}

func TestTracer_Batch(t *testing.T) {
	t.Parallel()

	b, steps := setup(t), &stepLog{}
	h := handler.Batch(func(context.Context, pgx.Tx, []*handler.Message) error { return nil })
	in := b.Inbox(t, h, inbox.Config{Tracer: steps, Workers: 1, MaxBatch: 10})

	_, err := in.ProcessBatch(t.Context(), []*handler.Message{{ID: "a", Key: []byte("a")}, {ID: "b", Key: []byte("b")}})

	require.NoError(t, err)
	require.Subset(t, steps.ended, []string{
		"a /call/handle causes=1 outcome=0 <nil>",
		"b /call/handle causes=1 outcome=0 <nil>",
		"a /call/batch causes=2 outcome=0 <nil>",
	})
}

func TestTracer_Broken(t *testing.T) {
	t.Parallel()

	type end = func(handler.Outcome, error)
	tests := map[string]stepTracer{
		"StartPanics": func(context.Context, inbox.Step) (context.Context, end) { panic("start") },
		"ReturnsNil":  func(context.Context, inbox.Step) (context.Context, end) { return nil, nil },
		"EndPanics": func(ctx context.Context, _ inbox.Step) (context.Context, end) {
			return ctx, func(handler.Outcome, error) { panic("end") }
		},
	}
	for name, tracer := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			in := setup(t).Inbox(t, func(context.Context, pgx.Tx, *handler.Message) error { return nil }, inbox.Config{Tracer: tracer})

			outcome, err := in.Process(t.Context(), &handler.Message{ID: "m"})

			require.NoError(t, err)
			require.Equal(t, handler.Processed, outcome)
		})
	}
}
