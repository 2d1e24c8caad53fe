package inbox_test

import (
	"errors"
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
)

// sharedQueue is a source that other replicas may read too, unless disorder is nil.
type sharedQueue struct {
	*inboxkit.Scripted
	disorder error
}

func (q sharedQueue) KeepsOrder() error { return q.disorder }

// Two replicas competed for a queue, and no log line said why their customers lost the order.
func TestRun_WarnsOfASourceWithoutOrder(t *testing.T) {
	t.Parallel()

	b, competing := inboxkit.Setup(t), errors.New("the queue allows competing consumers")
	for name, tt := range map[string]struct {
		cfg      inbox.Config
		disorder error
		want     int
	}{
		"ViaInbox":      {inbox.Config{Ordering: inbox.ViaInbox}, competing, 1},
		"Key":           {inbox.Config{Key: func(*handler.Message) []byte { return nil }}, competing, 1},
		"Serial":        {serialConfig(1), competing, 1},
		"OrderedSource": {inbox.Config{Ordering: inbox.ViaInbox}, nil, 0},
		"Defaults":      {inbox.Config{}, competing, 0},
	} {
		var log testkit.Log
		tt.cfg.Logger = log.Logger(slog.LevelWarn)
		queue := sharedQueue{inboxkit.NewScripted(), tt.disorder}

		inboxkit.StartSource(t, b.Inbox(t, inboxkit.Effect, tt.cfg), queue, queue.Scripted)

		require.Len(t, log.Lines("source does not guarantee ordering", "competing"), tt.want, name)
	}
}
