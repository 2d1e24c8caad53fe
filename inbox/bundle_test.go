package inbox_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestMain(m *testing.M) {
	if os.Getenv(childEnv) != "" {
		child.Main(childMain)
	}
	services.SkipExamples()
	testkit.VerifyTestMain(m)
}

// testBundle lets this package add methods of its own.
type testBundle struct{ *inboxkit.Bundle }

func setup(t *testing.T) *testBundle { return &testBundle{inboxkit.Setup(t)} }

// Inbox is [testBundle.InboxOn] with the bundle's pool and consumer.
func (b *testBundle) Inbox(t *testing.T, h handler.Func, cfg inbox.Config) *inbox.Inbox {
	t.Helper()
	return withoutTimers(b.Bundle.Inbox(t, h, cfg))
}

// InboxOn returns an inbox that purges only if the test calls [inbox.PurgeEvery].
func (b *testBundle) InboxOn(t *testing.T, pool *pgxpool.Pool, consumer string, h handler.Func, cfg inbox.Config) *inbox.Inbox {
	t.Helper()
	return withoutTimers(b.Bundle.InboxOn(t, pool, consumer, h, cfg))
}

// withoutTimers postpones the first purge and the next read of the operator's pause. Now and
// then they would fall into a test that counts statements or keeps old records. It also lifts the
// time limits of batches and shared reads, which a busy machine would exceed.
func withoutTimers(in *inbox.Inbox) *inbox.Inbox {
	const century = 100 * 365 * 24 * time.Hour
	inbox.PurgeEvery(in, century, century)
	inbox.ReadPauseEvery(in, century)
	inbox.BatchTime(in, century)
	inbox.TrustReadFor(in, century)
	return in
}

const deadline, tick, route = inboxkit.Deadline, inboxkit.Tick, inboxkit.Route

var (
	effect, message, keyed   = inboxkit.Effect, inboxkit.Message, inboxkit.Keyed
	distinctKeys, processAll = inboxkit.DistinctKeys, inboxkit.ProcessAll
)

type recorder = inboxkit.Recorder

// scripted is a source under the test's control. It follows the contract: Run
// returns when every delivery was answered.
type scripted struct {
	sink chan handler.Sink
	out  sync.WaitGroup

	mu       sync.Mutex
	answers  map[string]string // id → settled or the error it was returned with
	answered map[string]int
}

func newScripted() *scripted {
	return &scripted{sink: make(chan handler.Sink, 1), answers: map[string]string{}, answered: map[string]int{}}
}

func (s *scripted) Run(ctx context.Context, sink handler.Sink) error {
	s.sink <- sink
	<-ctx.Done()
	s.out.Wait()
	return nil
}

func (s *scripted) delivery(msg *handler.Message, revoked <-chan struct{}) *handler.Delivery {
	s.out.Add(1)
	answer := func(text string) {
		s.mu.Lock()
		s.answers[msg.ID] = text
		s.answered[msg.ID]++
		s.mu.Unlock()
		s.out.Done()
	}
	return &handler.Delivery{
		Message:  msg,
		Settled:  func() { answer("settled") },
		Returned: func(err error) { answer(err.Error()) },
		Revoked:  revoked,
	}
}

func (s *scripted) answer(id string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n := s.answered[id]; n > 1 {
		return fmt.Sprintf("answered %d times", n)
	}
	return s.answers[id]
}

// started is a call of Run in progress.
type started struct {
	sink handler.Sink
	stop context.CancelFunc
	done chan error
}

func start(t *testing.T, in *inbox.Inbox, s *scripted) *started {
	t.Helper()
	return startSource(t, in, s, s)
}

// startSource runs src, which must be s or wrap it.
func startSource(t *testing.T, in *inbox.Inbox, src handler.Source, s *scripted) *started {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	r := &started{stop: cancel, done: make(chan error, 1)}
	go func() { r.done <- in.Run(ctx, src) }()
	select {
	case r.sink = <-s.sink:
	case err := <-r.done:
		t.Fatalf("Run ended at once: %v", err)
	}
	t.Cleanup(cancel)
	return r
}

func (r *started) wait(t *testing.T) error {
	t.Helper()
	select {
	case err := <-r.done:
		return err
	case <-time.After(deadline):
		t.Fatal("Run did not return")
		return nil
	}
}

// blocking is a handler that waits until release is closed.
type blocking struct {
	running atomic.Int32
	release chan struct{}
}

func (h *blocking) handle(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	h.running.Add(1)
	select {
	case <-h.release:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return effect(context.WithoutCancel(ctx), tx, msg)
}

// acceptFunc passes one message to an inbox and returns its outcome.
type acceptFunc func(*testing.T, *testBundle, *inbox.Inbox, *handler.Message) handler.Outcome

// waysToAccept returns each method that takes a message from its caller, by name.
func waysToAccept() map[string]acceptFunc {
	return map[string]acceptFunc{
		"ProcessBatch": func(t *testing.T, _ *testBundle, in *inbox.Inbox, msg *handler.Message) handler.Outcome {
			t.Helper()
			return processAll(t, in, msg, message(rand.Text()))[0] // the neighbour allows a batch
		},
		"Store": func(t *testing.T, _ *testBundle, in *inbox.Inbox, msg *handler.Message) handler.Outcome {
			t.Helper()
			outcome, err := in.Store(t.Context(), msg)
			require.NoError(t, err)
			return outcome
		},
		"StoreAll": func(t *testing.T, _ *testBundle, in *inbox.Inbox, msg *handler.Message) handler.Outcome {
			t.Helper()
			outcomes, err := in.StoreAll(t.Context(), []*handler.Message{msg})
			require.NoError(t, err)
			return outcomes[0]
		},
		"StoreTx": func(t *testing.T, b *testBundle, in *inbox.Inbox, msg *handler.Message) (outcome handler.Outcome) {
			t.Helper()
			require.NoError(t, pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) (err error) {
				outcome, err = in.StoreTx(t.Context(), tx, msg)
				return err
			}))
			return outcome
		},
	}
}
