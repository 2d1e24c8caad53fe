package handler

import (
	"context"
	"time"
)

// Source is where messages come from: a Kafka consumer group member, a RabbitMQ
// consumer, a queue in memory.
//
// Run delivers messages to sink until ctx ends. Then it stops fetching and waits until every
// [Delivery] is either settled, which means that its outcome is committed, or returned for
// redelivery. It acknowledges the settled ones and returns nil. It waits out temporary failures,
// such as an unavailable broker. It returns an error for permanent ones, such as a forbidden topic
// or an invalid configuration.
//
// Run must not acknowledge a message before its Settled was called. It must
// redeliver a returned message: immediately if possible, otherwise through the
// broker's redelivery.
//
// Some brokers lease a message: they redeliver it after a visibility timeout or an
// acknowledgement deadline. Run must renew that lease from the receipt until the delivery is
// settled or returned, which can take hours. This also holds while Deliver blocks, during a pause,
// and after ctx has ended. Otherwise a waiting message reaches the broker's delivery limit, and is lost.
//
// To wrap a source, embed its concrete type. An embedded Source hides its other
// methods, such as those of [Pauser], and the inbox then warns. If it hides the order of the source,
// the consumer must set an ordering.
// A wrapper that cannot embed the type must forward Pause, Resume, PauseRecalls, KeepsOrder and
// Backlog, if the source has them. A Kafka source that has Buckets must be embedded.
type Source interface {
	Run(ctx context.Context, sink Sink) error
}

// Sink is Semel's side of a [Source].
//
// Deliver takes ownership of a delivery. It blocks while the consumer is full or
// paused. If it returns nil, exactly one of Settled and Returned is called
// once, from any goroutine, possibly before Deliver returns. If it returns an
// error (ctx ended, or the consumer is draining), neither is called. The source
// must then offer the message again later or let the broker redeliver it.
// Deliver is safe for concurrent use.
//
// A wrapper of a source or a sink must pass on the contexts of Run and Deliver,
// or ones derived from them. They carry the inbox's safety checks. A wrapper of a sink
// must also forward the Consumer method of a [NamedSink], and every field of a [Delivery].
type Sink interface {
	Deliver(ctx context.Context, d *Delivery) error
}

// NamedSink is a [Sink] that belongs to one consumer. A source may use the name to
// detect another consumer that takes messages from the same subscription.
//
// Consumer must always return the same name, and be safe for concurrent use.
type NamedSink interface {
	Sink
	Consumer() string
}

// Delivery is one arrival of a message. A [Source] creates it and passes it to
// its [Sink]. Only the author of a source needs it.
type Delivery struct {
	// Message must not be nil and belongs to Semel until the delivery is
	// settled or returned.
	Message *Message

	// Settled is called when the message's outcome is committed. The source then
	// acknowledges it, in its own order. Settled must return quickly and must not
	// call the sink.
	Settled func()

	// Returned is called when the message was not settled and must be redelivered.
	// Causes include a drain, an unavailable database and a revoked delivery.
	Returned func(error)

	// Revoked, once closed, tells Semel not to start this delivery. A running
	// delivery may finish. Nil means never revoked. All deliveries of one
	// assignment, such as a Kafka partition while this process owns it, share one channel. Semel
	// watches each channel until it is closed or Run returns, so close a channel that is no longer used.
	Revoked <-chan struct{}

	// NearLimit reports that the broker may drop the message after a few more
	// redeliveries. Semel then stores it in the inbox and settles the
	// delivery, without waiting for a worker or a dependency. It also does so during
	// a drain, if the context of Deliver has not ended.
	//
	// Semel does not store the message ahead of an earlier delivery with the same key that is still
	// in memory. It cannot see an earlier message that was returned or not delivered. An ordered
	// source must not set NearLimit while such a message is unsettled, or the stored one overtakes
	// it.
	NearLimit bool
}

// Pauser is a [Source] that can stop fetching without losing its position.
// Kafka pauses its partitions, and RabbitMQ cancels its consumer. Both methods
// return immediately and may be called in any state, repeatedly, from any
// goroutine. A source that is paused before Run starts paused. A paused source
// may still deliver redelivered messages that it has already fetched: see
// [Delivery.NearLimit].
type Pauser interface {
	Pause()
	Resume()
}

// RecallingPauser is a [Pauser] whose Pause revokes the deliveries that have
// not started. It closes Revoked immediately or after a delay.
//
// PauseRecalls reports whether Pause does so. During such a pause, Semel may
// keep deliveries that it has started, and can still settle them. It runs them as
// half-open probes, to test whether an unavailable dependency has recovered. Without them,
// the source would have to fetch again for each probe, and the broker would send
// many messages although the probe needs only one.
type RecallingPauser interface {
	Pauser
	PauseRecalls() bool
}

// OrderedSource is a [Source] that can keep the order of each key, as Strict
// ordering requires.
//
// KeepsOrder returns nil if the source guarantees both of the following:
//
//   - Messages of one key reach one Run at a time, in the order in which the
//     broker received them.
//   - Unsettled messages are redelivered in that order, before any new ones, to
//     this Run or the next. This holds after a return, a pause, a lost
//     connection, a drain or a crash.
//
// Otherwise its error gives the reason and the remedy. KeepsOrder does no I/O.
// Run checks the conditions that need the broker, and returns an error if they
// do not hold.
//
// A sink that returns a delivery must also return all later deliveries of that
// key, without starting them.
type OrderedSource interface {
	Source
	KeepsOrder() error
}

// BacklogSource is a [Source] that reports its backlog and its outages to operators.
//
// Backlog returns the number of messages that wait in the broker, by queue or partition.
// Processes that share a queue must use the same name for it, so that it is counted once.
// While the source cannot receive, Backlog must return an error marked by [BrokerDown].
// Any other error means only that the number is unknown.
//
// The inbox calls Backlog about every 10 seconds, with a deadline of 2 seconds, unless it records no
// activity. Backlog must be safe for concurrent use, also before and after Run and during a pause.
type BacklogSource interface {
	Source
	Backlog(ctx context.Context) (map[string]int64, error)
}

// Publisher sends messages to a broker.
//
// Publish returns one result for each message, in the same order. A result is
// nil only if the broker has confirmed that it stored the message. A retry
// cannot fix an error for which [IsPermanent] is true. After any other error
// the broker may or may not have the message; publish it again under the same
// id. Publish is safe for concurrent use.
//
// Publish marks a certain outage with [BrokerDown], and a possible one with [Unavailable].
// After the latter, a relay tries other events to find out whether the message is the cause.
//
// To wrap a publisher, embed its concrete type. An embedded Publisher hides its
// limits, its Close, and its destination. Relays compare destinations, and warn if
// two relays of one outbox publish to different places.
//
// A wrapper that cannot embed the type must forward KeepsOrder, AtOnce, AttemptTimeout and Close,
// if the publisher has them, and wrap errors with %w. It still loses that warning.
type Publisher interface {
	Publish(ctx context.Context, msgs []*Message) []error
}

// OrderedPublisher is a [Publisher] that accepts several messages of one key in
// one call. If KeepsOrder returns true, they must reach the broker in order. If
// one fails, the later ones in that call must fail too. Other publishers get
// one message per key at a time.
type OrderedPublisher interface {
	Publisher
	KeepsOrder() bool
}

// LimitedPublisher is a [Publisher] that sends at most AtOnce messages
// concurrently. Further messages wait, which uses up the time of their attempt.
// AtOnce must return a constant of at least 1.
type LimitedPublisher interface {
	Publisher
	AtOnce() int
}

// SlowPublisher is a [Publisher] that may need longer than a relay's default
// attempt. AttemptTimeout returns the time that one call of Publish should get.
type SlowPublisher interface {
	Publisher
	AttemptTimeout() time.Duration
}
