// Package control gives semel.Service and webhook handlers the controls of inboxes and
// relays that users do not need. It also carries facts from a source to its inbox in a context.
// Another context tells the outbox when the transaction of a handler ends.
package control

import (
	"context"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
)

// StartPatience is how long a start waits for a broker that may refuse it.
const StartPatience = 5 * time.Second

// Inbox holds the controls of an inbox.
type Inbox struct {
	// SharePermits makes each transaction of a handler take one of the permits, which all consumers
	// of a service share: see [HandlerConns]. Call it before the inbox is used.
	SharePermits func(permits *semaphore.Weighted)

	// LimitTransactions lets at most n of the inbox's handlers have a transaction. Call it
	// before the inbox is used.
	LimitTransactions func(n int)

	// NeedPool says that the Workers of other consumers leave the inbox one worker, until the pool has this
	// size. The inbox records that for semel doctor. Call it before the inbox is used.
	NeedPool func(size int)

	// NoteNoSource says that the inbox's semel.Consumer has no Source. The inbox records that for
	// semel doctor. Call it before the inbox is used.
	NoteNoSource func()

	// NoteDefaultOrdering tells the inbox that the service has chosen its Config.Ordering, because the user
	// has set none. Call it before AdmitSource.
	NoteDefaultOrdering func()

	// SetSchedule gives the inbox a semel.Consumer's Schedule, or refuses it. Call it before the inbox is used.
	SetSchedule func(next func(after time.Time) time.Time) error

	// AdmitSource tells the inbox its source, and refuses one that does not fit its ordering. It does no I/O.
	// Call it before the inbox is used.
	AdmitSource func(src handler.Source) error

	// CheckSource returns the error for which Run would refuse src, because of its buckets
	// (see package buckets). It asks no broker. The error wraps inbox.ErrOutage if the database could
	// not answer.
	CheckSource func(ctx context.Context, src handler.Source) error

	// Consume is the inbox's Run, but leaves the stored messages to a separate call of Work. A service
	// needs that, because it still handles stored messages during a shutdown. The poller inside Run would stop
	// with the source, and no other poller could start until the first one's slowest handler had ended.
	Consume func(ctx context.Context, src handler.Source) error

	// AlarmRefused tells operators that the service runs without the inbox's source, which has refused its
	// start with cause, until the caller calls end. It does not log.
	AlarmRefused func(cause error) (end func())

	// Flush waits until the messages that were stored before the call have left the inbox.
	// It does not wait for a delayed or parked message, or for the messages behind it.
	// It does not wait at all while an operator has paused the consumer.
	Flush func(ctx context.Context) error

	// EndStarts keeps all further messages from starting, also those of Process. Running ones go on.
	EndStarts func()

	// EndDrain ends the drain timeout of all runs, now and in the future. That timeout is how long
	// running handlers may finish after their run's context has ended.
	EndDrain func()

	// AskRetention tells the inbox how long a webhook's provider may resend a message.
	// It does no I/O.
	AskRetention func(time.Duration)

	// NoteWebhook records the end of a request for the alarms and the metrics. It does no I/O.
	NoteWebhook func(context.Context, Webhook)

	// RefusedWebhooks returns how many of the requests of NoteWebhook were refused, by their HTTP status.
	RefusedWebhooks func() map[int]int64

	// Gates is inbox.Config.Gates, for the metrics: the breakers whose outage pauses the consumer. Do not
	// change the slice.
	Gates []*breaker.Breaker

	// APIs gives the metrics the request counts of the service's APIs with idempotency keys. It may be nil.
	// Set it before the inbox is used.
	APIs *APIs
}

// Relay holds the controls of a relay.
type Relay struct {
	// EndAttempts cancels all attempts to publish, now and in the future.
	EndAttempts func()

	// AdmitTopology returns an error if the broker refuses the publisher's declarations before the deadline.
	// Once it has passed, the relay's Run skips that check. It is nil if the publisher declares nothing.
	AdmitTopology func(ctx context.Context, deadline time.Time) error

	// APIs is like [Inbox.APIs]. Set it before the relay is used.
	APIs *APIs
}

// Handle holds the controls of a part: an inbox or a relay. The part embeds the handle under an unexported
// alias, so [Of] can reach the controls and the part's public API does not grow.
type Handle[T Inbox | Relay] struct{ held *T }

// NewHandle returns a handle for a part to embed.
func NewHandle[T Inbox | Relay](controls T) Handle[T] { return Handle[T]{&controls} }

func (h Handle[T]) controls() *T { return h.held } //nolint:unused // Of calls it through an interface

// Of returns the controls of a part.
func Of[T Inbox | Relay](part interface{ controls() *T }) *T { return part.controls() }

// inboxPart is an inbox, or a type that embeds one.
type inboxPart interface{ controls() *Inbox }

// IsInbox reports whether storer is an inbox or embeds one, which may still be nil.
func IsInbox(storer any) bool {
	_, ok := storer.(inboxPart)
	return ok
}

// inboxOf returns the controls of storer if it is an inbox or embeds one, and otherwise nil.
func inboxOf(storer any) *Inbox {
	part, ok := storer.(inboxPart)
	if !ok {
		return nil
	}
	defer func() { _ = recover() }() // a wrapper may embed an inbox that is still nil
	return part.controls()
}

// MaxScheduled is the number at which a consumer's status stops counting its scheduled timers. No alarm
// depends on that count, so it is not worth the time to count millions.
const MaxScheduled = 100_000
