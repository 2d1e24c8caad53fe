package history_test

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/history"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
)

func TestMain(m *testing.M) { testkit.VerifyTestMain(m) }

type testBundle struct {
	*pgtest.DB
	store   history.Store
	inboxes []*inbox.Inbox
}

func setup(t *testing.T) *testBundle {
	t.Helper()
	db := pgtest.New(t)
	return &testBundle{DB: db, store: history.NewStore(db.Schema)}
}

func (b *testBundle) inbox(t *testing.T, consumer string, h handler.Func, cfg inbox.Config) *inbox.Inbox {
	t.Helper()
	cfg.Schema, cfg.Logger, cfg.Workers, cfg.QuickDelay = b.Schema, slog.New(slog.DiscardHandler), 2, time.Millisecond
	in, err := inbox.New(b.Pool, consumer, h, cfg)
	require.NoError(t, err)
	b.inboxes = append(b.inboxes, in)
	return in
}

func process(t *testing.T, in *inbox.Inbox, msg *handler.Message, want handler.Outcome) {
	t.Helper()
	outcome, err := in.Process(t.Context(), msg)
	require.NoError(t, err)
	require.Equal(t, want, outcome)
}

func (b *testBundle) flush(t *testing.T) {
	t.Helper()
	for _, in := range b.inboxes {
		require.NoError(t, in.FlushActivity(t.Context()))
	}
}

func (b *testBundle) find(t *testing.T, id string) *history.History {
	t.Helper()
	b.flush(t)
	s, err := b.store.Find(t.Context(), b.Pool, id)
	require.NoError(t, err)
	return s
}

func (b *testBundle) exec(t *testing.T, sql string, args ...any) {
	t.Helper()
	_, err := b.Pool.Exec(t.Context(), sql, args...)
	require.NoError(t, err)
}

// start runs f until stop is called or the test ends.
func start(t *testing.T, f func(context.Context) error) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() {
		done <- f(ctx)
		close(done)
	}()
	stop = func() {
		cancel()
		require.NoError(t, <-done)
	}
	t.Cleanup(stop)
	return stop
}

func paid(id string) *handler.Message {
	return &handler.Message{ID: id, Type: "order.paid", Key: []byte("order-4711"), CorrelationID: "req-8f2c", Payload: []byte("secret payload")}
}

// states returns "consumer id state" for each message.
func states(s *history.History) (lines []string) {
	for _, m := range s.Messages {
		lines = append(lines, m.Consumer+" "+m.ID+" "+m.State)
	}
	return lines
}

// timeline returns a line for each entry, without its time.
func timeline(s *history.History) (lines []string) {
	for _, e := range s.Timeline() {
		subject := "outbox"
		if e.Message != nil {
			subject = e.Message.Consumer + " " + e.Message.ID
		}
		line := fmt.Sprint(subject, " ", e.Kind, " ", e.Detail, " ", e.By, " ", e.Error)
		if e.Attempt != 0 {
			line += fmt.Sprint(" #", e.Attempt)
		}
		lines = append(lines, strings.Join(strings.Fields(line), " "))
	}
	return lines
}
