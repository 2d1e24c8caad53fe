package inboxkit

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/tables/lostcommits"
	"github.com/semel-go/semel/transports/webhook"
)

// Scripted is a source under the test's control. It follows the contract: Run
// returns when every delivery was answered.
type Scripted struct {
	Sink chan handler.Sink
	Out  sync.WaitGroup

	mu       sync.Mutex
	answers  map[string]string // id → settled or the error it was returned with
	answered map[string]int
}

// NewScripted returns a source without deliveries.
func NewScripted() *Scripted {
	return &Scripted{Sink: make(chan handler.Sink, 1), answers: map[string]string{}, answered: map[string]int{}}
}

// Run implements [handler.Source].
func (s *Scripted) Run(ctx context.Context, sink handler.Sink) error {
	s.Sink <- sink
	<-ctx.Done()
	s.Out.Wait()
	return nil
}

// Delivery returns a delivery whose answer the source records.
func (s *Scripted) Delivery(msg *handler.Message, revoked <-chan struct{}) *handler.Delivery {
	s.Out.Add(1)
	answer := func(text string) {
		s.mu.Lock()
		s.answers[msg.ID] = text
		s.answered[msg.ID]++
		s.mu.Unlock()
		s.Out.Done()
	}
	return &handler.Delivery{
		Message:  msg,
		Settled:  func() { answer("settled") },
		Returned: func(err error) { answer(err.Error()) },
		Revoked:  revoked,
	}
}

// Answer returns "settled", the error of a returned message, or "" before any answer.
func (s *Scripted) Answer(id string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n := s.answered[id]; n > 1 {
		return fmt.Sprintf("answered %d times", n)
	}
	return s.answers[id]
}

// Pausing is a [Scripted] that notes its pause, and still delivers.
type Pausing struct {
	*Scripted
	Paused atomic.Bool
}

// Pause implements [handler.Pauser].
func (p *Pausing) Pause() { p.Paused.Store(true) }

// Resume implements [handler.Pauser].
func (p *Pausing) Resume() { p.Paused.Store(false) }

// CheckedElsewhere is a source whose messages are meant for a server that no longer answers.
type CheckedElsewhere struct {
	Msgs []*handler.Message

	// Results has room for the result of each message.
	Results chan error
}

// Run implements [handler.Source].
func (s CheckedElsewhere) Run(ctx context.Context, sink handler.Sink) error {
	tracker := sink.(lostcommits.Sink).Track(lostcommits.Group{Name: "shipping"})
	defer tracker.Close()
	for _, msg := range s.Msgs {
		d := &handler.Delivery{
			Message:  msg,
			Settled:  func() { s.Results <- errors.New("settled") },
			Returned: func(err error) { s.Results <- err },
		}
		if err := sink.Deliver(tracker.Bind(ctx, durable.Server{Started: time.Unix(1e9, 0)}), d); err != nil {
			return err
		}
	}
	<-ctx.Done()
	return nil
}

// Started is a call of Run in progress.
type Started struct {
	Sink handler.Sink
	Stop context.CancelFunc
	Done chan error
}

// Wait returns the result of Run.
func (r *Started) Wait(t *testing.T) error {
	t.Helper()
	select {
	case err := <-r.Done:
		return err
	case <-time.After(Deadline):
		t.Fatal("Run did not return")
		return nil
	}
}

// Start calls Run, and waits until the source has its sink.
func Start(t *testing.T, in *inbox.Inbox, s *Scripted) *Started {
	t.Helper()
	return StartSource(t, in, s, s)
}

// StartSource runs src, which must be s or wrap it.
func StartSource(t *testing.T, in *inbox.Inbox, src handler.Source, s *Scripted) *Started {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	r := &Started{Stop: cancel, Done: make(chan error, 1)}
	go func() { r.Done <- in.Run(ctx, src) }()
	select {
	case r.Sink = <-s.Sink:
	case err := <-r.Done:
		t.Fatalf("Run ended at once: %v", err)
	}
	t.Cleanup(cancel)
	return r
}

// Runs runs in.Run until the test ends, or stop is called.
func Runs(t *testing.T, in *inbox.Inbox, src handler.Source) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- in.Run(ctx, src) }()
	stop = sync.OnceFunc(func() {
		cancel()
		require.NoError(t, <-done)
	})
	t.Cleanup(stop)
	return stop
}

// Works runs in.Work until the test ends, or stop is called.
func Works(t *testing.T, in *inbox.Inbox) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- in.Work(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		require.NoError(t, <-done)
	})
	t.Cleanup(stop)
	return stop
}

// ProviderSecret signs the webhooks of the tests.
const ProviderSecret = "whsec_example_not_a_real_secret"

// Receive sends one signed event through a new handler, and requires status 200.
func Receive(t *testing.T, in webhook.Storer, preset webhook.Preset, cfg webhook.Config) {
	t.Helper()
	cfg.Timeout = time.Minute
	hook, err := webhook.NewHandler(in, preset, cfg)
	require.NoError(t, err)
	r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(`{"id":"evt_1","event_id":"evt_1"}`))
	r.Header.Set("Content-Type", "application/json")
	require.NoError(t, preset.Sign(r, time.Now()))
	w := httptest.NewRecorder()
	hook.ServeHTTP(w, r)
	require.Equal(t, http.StatusOK, w.Code)
}
