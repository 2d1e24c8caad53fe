package outbox

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/internal/postgres/primary"
	"github.com/semel-go/semel/outbox/internal/relay"
)

// Notifier wakes relays in other processes before their next poll. Create one
// with [NewNotifier] and run it. Call Wake after each commit, or use
// [Writer.AfterCommit]. A process that runs a relay usually needs none, see [Writer].
//
// It notifies on a separate connection, at most every 10 ms. NOTIFY inside the
// writers' transactions would serialize their commits. A lost notification only
// delays events until the next poll.
type Notifier struct {
	pool    *primary.Pool
	channel string

	// wake holds at most one request, so that many calls of Wake cause one notification.
	wake chan struct{}
}

// NewNotifier returns a notifier for the outbox of a schema (empty: the default
// one).
func NewNotifier(pool *pgxpool.Pool, schemaName string) *Notifier {
	return &Notifier{pool: primary.Watch(pool), channel: relay.ChannelOf(schemaName), wake: make(chan struct{}, 1)}
}

// Wake asks for a notification. It never blocks and is safe for concurrent use.
func (n *Notifier) Wake() {
	select {
	case n.wake <- struct{}{}:
	default:
	}
}

// Run blocks and sends notifications until ctx ends, then returns nil. Failed
// notifications are dropped, because relays also poll.
func (n *Notifier) Run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-n.wake:
		}
		_ = relay.Notify(ctx, n.pool, n.channel, "")
		delay := time.NewTimer(relay.NotifyEvery)
		select {
		case <-ctx.Done():
		case <-delay.C:
		}
		delay.Stop()
	}
}
