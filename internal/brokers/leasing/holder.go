package leasing

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/semel-go/semel/handler"
)

// Config configures a [Holder]. All fields are required.
type Config struct {
	Sink   handler.Sink
	Gate   *Gate
	Health *Health

	// Room limits the held messages. The source acquires one unit for each message. The holder releases that unit
	// when the message is acknowledged or released.
	Room *semaphore.Weighted

	// Linger is how long answered messages wait for the others of their batch, so that one request serves all.
	Linger time.Duration

	// RequestTimeout bounds each call of a [Broker].
	RequestTimeout time.Duration
}

// Broker makes the requests for the messages of one [Batch]. One goroutine calls it.
//
// Each request gets the handles in the reverse order of the batch, and returns one result for each. The holder
// repeats a failed request, unless the message is lost.
type Broker interface {
	// Term returns the time for which a receive or a renewal keeps a message from other consumers.
	Term() time.Duration

	Renew(ctx context.Context, handles []string) []error
	Acknowledge(ctx context.Context, handles []string) []error
	Release(ctx context.Context, handles []string) []error

	// IsLost reports whether err means that no further request for its message can succeed. err may be nil.
	IsLost(err error) bool

	// WarnOfLoss is called once for each lost message.
	WarnOfLoss(ctx context.Context, cause error)
}

// Batch is the messages that a source has received together. One request must be able to serve all of them.
type Batch struct {
	Broker   Broker
	Messages []Received

	// Ends is the time after which the broker renews no lease, or zero. The holder calls Renew at that time.
	Ends time.Time

	// After, if set, delays the deliveries until it is closed. The renewals do not wait.
	After <-chan struct{}
}

// Received is one message of a [Batch].
type Received struct {
	Message   *handler.Message
	NearLimit bool

	// Handle names the message in requests to the broker.
	Handle string

	// Group names the messages of a batch that the broker keeps in order. A returned message is released only
	// when its whole group is answered. A message without such an order needs a group of its own.
	Group string
}

// Holder holds the messages of one run of a source. It is safe for concurrent use.
type Holder struct {
	config Config

	// leasing counts the goroutines of the leases.
	leasing sync.WaitGroup

	// receivesEnded is closed after the run's last receive.
	receivesEnded chan struct{}
}

// NewHolder returns a holder without messages.
func NewHolder(config Config) *Holder {
	return &Holder{config: config, receivesEnded: make(chan struct{})}
}

// Hold starts the goroutines that deliver and keep the messages of batch. When ctx ends, the holder releases
// those that the sink has not taken. The result is closed when no message of batch waits for its delivery.
func (h *Holder) Hold(ctx context.Context, batch Batch) (delivered <-chan struct{}) {
	delivering, stopDelivering := context.WithCancel(ctx)
	revoked, done := make(chan struct{}), make(chan struct{})
	l := &lease{
		config: &h.config, broker: batch.Broker, ends: batch.Ends,
		answers: make(chan answer, len(batch.Messages)), receiving: h.receivesEnded,
	}
	l.revoke = sync.OnceFunc(func() {
		stopDelivering()
		close(revoked)
	})
	deliveries := make([]*handler.Delivery, len(batch.Messages))
	for i, m := range batch.Messages {
		held := &receipt{handle: m.Handle, group: m.Group}
		l.held = append(l.held, held)
		deliveries[i] = &handler.Delivery{
			Message:   m.Message,
			Revoked:   revoked,
			NearLimit: m.NearLimit,
			Settled:   func() { l.answers <- answer{held, settled} },
			Returned: func(error) {
				stopDelivering() // a later message must not overtake this one
				l.answers <- answer{held, returned}
			},
		}
	}
	h.leasing.Go(func() {
		defer close(done)
		if batch.After != nil {
			<-batch.After
		}
		l.deliver(delivering, deliveries)
	})
	h.leasing.Go(func() { l.keep(ctx) })
	return done
}

// Drain waits until the holder has no messages. Call it once, after the context of Hold and the run's last
// receive have ended.
func (h *Holder) Drain() {
	close(h.receivesEnded)
	h.leasing.Wait()
}
