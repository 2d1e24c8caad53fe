package manual_test

import (
	"context"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/examples/manual"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/outbox"
)

// After lost commits, handlers wrote their events again under new ids, so receivers
// acted twice. With the manual's recipe, each event of each message and consumer keeps one id.
func TestEventID_SurvivesLostCommits(t *testing.T) {
	t.Parallel()

	var mu sync.Mutex // the handlers of one poll run concurrently

	b, written := inboxkit.Setup(t), map[string]bool{}
	writer := outbox.NewWriter(b.Schema)
	announce := func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
		var events []outbox.Event
		for _, name := range []string{"Reserved", "Paid"} {
			id := manual.EventID(ctx, name)
			mu.Lock()
			written[id] = true
			mu.Unlock()
			events = append(events, outbox.Event{ID: id, AggregateType: "order", AggregateID: "7", Type: name})
		}
		return writer.Write(ctx, tx, events...)
	}

	for range 2 {
		for _, consumer := range []string{"billing", "shipping"} {
			in, err := inbox.New(b.Pool, consumer, announce, inbox.Config{Schema: b.Schema})
			require.NoError(t, err)
			inboxkit.ProcessAll(t, in, kafkaRecord(0), kafkaRecord(1), kafkaRecord(2, "message-id=a"))
		}
		require.Equal(t, 12, b.Count(t, `SELECT count(*) FROM outbox`))
		_, err := b.Pool.Exec(t.Context(), `DELETE FROM processed_messages; DELETE FROM outbox`)
		require.NoError(t, err)
	}

	require.Len(t, written, 12)
}

// An HTTP handler's transaction has a Cause without a message, so all requests got the same id.
func TestEventID_WithoutMessage(t *testing.T) {
	t.Parallel()
	ctx := handler.WithCause(t.Context(), &handler.Cause{})

	require.NotEqual(t, manual.EventID(ctx, "Paid"), manual.EventID(ctx, "Paid"))
}
