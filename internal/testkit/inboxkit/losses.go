package inboxkit

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/lostcommits"
	"github.com/semel-go/semel/internal/testkit"
)

const lostCommits = "the database has lost commits"

// Sampled is a consumer whose reports of losses a test reads. Many share one private server.
type Sampled struct {
	*inbox.Inbox
	Bundle *Bundle
	log    *testkit.Log
}

// ProcessEach passes the messages to Process, one at a time.
func (w *Sampled) ProcessEach(t *testing.T, msgs ...*handler.Message) {
	t.Helper()
	for _, msg := range msgs {
		_, err := w.Process(t.Context(), msg)
		require.NoError(t, err)
	}
}

// Recorded returns the consumer's open losses in the database.
func (w *Sampled) Recorded(t *testing.T) []lostcommits.Loss {
	t.Helper()
	open, err := lostcommits.NewStore(w.Bundle.Schema).List(t.Context(), w.Bundle.Pool, lostcommits.Filter{Consumer: w.Consumer()})
	require.NoError(t, err)
	return open
}

// RequireSpan requires one report in each place, whose span covers the times from first to last.
func (w *Sampled) RequireSpan(t *testing.T, first, last time.Time) lostcommits.Loss {
	t.Helper()
	open, stats := w.Recorded(t), w.Stats()
	require.Len(t, open, 1)
	require.WithinRange(t, first, open[0].Since, open[0].Until)
	require.WithinRange(t, last, open[0].Since, open[0].Until)
	require.Equal(t, w.Consumer(), open[0].Consumer)
	require.Len(t, w.log.Lines(lostCommits), 1)
	require.Len(t, stats.Losses, 1)
	require.True(t, stats.Losses[0].Since.Equal(open[0].Since))
	return open[0]
}

// RequireNoLoss requires that the log, the stats and the database report no loss.
func (w *Sampled) RequireNoLoss(t *testing.T) {
	t.Helper()
	require.Empty(t, w.log.Lines(lostCommits))
	require.Empty(t, w.Stats().Losses)
	require.Empty(t, w.Recorded(t))
}

// Watch returns a new process of a consumer. Its handler fails the messages of type "dead".
func (b *Bundle) Watch(t *testing.T, consumer string, cfg inbox.Config) *Sampled {
	t.Helper()
	w := &Sampled{Bundle: b, log: &testkit.Log{}}
	cfg.Logger = w.log.Logger(slog.LevelError)
	cfg.StatementTimeout = Deadline // a slow check would be repeated with a later message
	w.Inbox = b.InboxOn(t, b.Pool, consumer, func(_ context.Context, _ pgx.Tx, msg *handler.Message) error {
		if msg.Type == "dead" {
			return handler.Permanent(errors.New("no"))
		}
		return nil
	}, cfg)
	return w
}

// Fresh returns a message with a random id.
func Fresh() *handler.Message { return Message(rand.Text()) }
