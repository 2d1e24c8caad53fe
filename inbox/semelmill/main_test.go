package semelmill_test

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/pgxtx"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/semelmill"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
)

func TestMain(m *testing.M) { testkit.VerifyTestMain(m) }

// testBundle is a bridge with its inbox. The test plays the router.
type testBundle struct {
	*inboxkit.Bundle
	t        *testing.T
	downtime *inboxkit.Downtime
	log      *testkit.Log
	bridge   *semelmill.Bridge
	in       *inbox.Inbox
	wrapped  message.HandlerFunc
}

func setup(t *testing.T, cfg semelmill.Config, inboxCfg inbox.Config) *testBundle {
	t.Helper()
	b := &testBundle{Bundle: inboxkit.Setup(t), t: t, log: &testkit.Log{}}
	b.downtime = inboxkit.NewDowntime(t, b.Pool, b.Schema)
	cfg.Logger = b.log.Logger(slog.LevelWarn)
	b.bridge = semelmill.New(cfg)
	b.in = b.InboxOn(t, b.downtime.Pool, "shipping", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		return b.bridge.Handle(pgxtx.With(ctx, b.Pool, tx), msg)
	}, inboxCfg)
	return b
}

// wrap gives the bridge a handler that writes an effect, and then returns the result of then, unless that is nil.
func (b *testBundle) wrap(then message.HandlerFunc) {
	b.wrapped = b.bridge.Middleware(func(m *message.Message) ([]*message.Message, error) {
		_, err := pgxtx.From(m.Context(), b.Pool).Exec(m.Context(), `INSERT INTO effects (message_id) VALUES ($1)`, m.UUID)
		if err != nil || then == nil {
			return nil, err
		}
		return then(m)
	})
}

// run starts the bridge. The function stop ends it, and returns its result.
func (b *testBundle) run() (stop func() error) {
	ctx, cancel := context.WithCancel(b.t.Context())
	ended := inBackground(func() error { return b.bridge.Run(ctx, b.in) })
	stop = sync.OnceValue(func() error {
		cancel()
		return await(b.t, ended)
	})
	b.t.Cleanup(func() { _ = stop() })
	return stop
}

// deliver passes m to the middleware. After giveUp, the subscriber no longer waits for the answer.
func (b *testBundle) deliver(m *message.Message) (answer <-chan error, giveUp func()) {
	ctx, cancel := context.WithCancel(b.t.Context())
	m.SetContext(ctx)
	return inBackground(func() error {
		_, err := b.wrapped(m)
		return err
	}), cancel
}

func (b *testBundle) requireAcknowledged(m *message.Message) {
	b.t.Helper()
	answer, _ := b.deliver(m)
	require.NoError(b.t, await(b.t, answer))
}

func (b *testBundle) awaitLog(text string) {
	b.t.Helper()
	testkit.Await(b.t, text, func() bool { return b.log.Has(text) })
}

func (b *testBundle) reasons() (reasons []string) {
	for _, letter := range b.Letters(b.t) {
		reasons = append(reasons, string(letter.Reason))
	}
	return reasons
}

func newMessage(uuid string, metadata message.Metadata) *message.Message {
	m := message.NewMessage(uuid, []byte(`{"id": 1}`))
	if metadata != nil {
		m.Metadata = metadata
	}
	return m
}

func inBackground(f func() error) <-chan error {
	result := make(chan error, 1) // buffered, so that the goroutine always ends
	go func() { result <- f() }()
	return result
}

func await[T any](t *testing.T, c <-chan T) T {
	t.Helper()
	select {
	case value := <-c:
		return value
	case <-time.After(testkit.Timeout):
		require.FailNow(t, "no result within the timeout")
		panic("unreachable")
	}
}

func requireUnanswered(t *testing.T, answer <-chan error) {
	t.Helper()
	testkit.Never(t, "an answer", 500*time.Millisecond, func() bool { return len(answer) > 0 })
}
