package inbox_test

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// The examples of Process and ProcessBatch returned each message at once in a pause or an outage,
// until a broker would drop it. They hold it instead, and give it up only at a shutdown.
func TestOwnLoop_ExamplesHoldTheirMessages(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for name, settle := range map[string]func(context.Context, *inbox.Inbox, arrival) error{
		"Process": settleArrival,
		"ProcessBatch": func(ctx context.Context, in *inbox.Inbox, a arrival) error {
			_, err := settlePoll(ctx, in, []*handler.Message{{ID: a.ID}})
			if err == nil {
				a.Ack()
			}
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := inboxkit.Setup(t)
			downtime := inboxkit.NewDowntime(t, b.Pool, b.Schema)
			in := b.InboxOn(t, downtime.Pool, "shipping", inboxkit.Effect, inbox.Config{})

			downtime.Each(in, func(cause string, end func()) {
				var acks atomic.Int64
				ack := func() { acks.Add(1) }
				ctx, shutDown := context.WithCancel(t.Context())
				ended := make(chan error, 2)
				go func() { ended <- settle(t.Context(), in, arrival{ID: cause, Ack: ack}) }()
				go func() { ended <- settle(ctx, in, arrival{ID: "abandoned", Ack: ack}) }()

				inboxkit.Throughout(func() { require.Empty(t, ended, "a message was given up in the %s", cause) })
				shutDown()
				require.ErrorIs(t, <-ended, context.Canceled)
				require.Zero(t, acks.Load())
				end()

				require.NoError(t, <-ended)
				require.EqualValues(t, 1, acks.Load())
				require.Equal(t, 1, b.Effects(t, cause))
			})
		})
	}
}
