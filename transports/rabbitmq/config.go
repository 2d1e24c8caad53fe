package rabbitmq

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/semel-go/semel/handler"
)

// Bounds of AMQP 0.9.1 itself.
const (
	maxShortString = 255
	maxPrefetch    = 65_535
)

// orderedHoldTime is the default of [SourceConfig.HoldTime] for a source that keeps order.
const orderedHoldTime = time.Minute

// DialFunc opens the network connection below an AMQP connection, as
// [net.Dialer.DialContext] does. Its context ends with the connect timeout.
type DialFunc func(ctx context.Context, network, addr string) (net.Conn, error)

// SourceConfig configures a [Source]. URL and Queue are required.
//
// The other usual fields are [SourceConfig.Declare], to create the queue, and
// [SourceConfig.SingleActiveConsumer] or [SourceConfig.Exclusive], to keep its messages in order.
type SourceConfig struct {
	// --- The queue and its consumer ---

	// URL is the broker: amqp://user:password@host:port/vhost, or amqps.
	// It may list several nodes, as in amqp://user:password@a,b,c/vhost; see the
	// package comment. It never appears in a log line or an error.
	URL string

	// Queue is the queue to consume. It must be durable, and neither exclusive nor auto-delete. The source
	// warns at startup if the queue has a limit that drops messages and no dead letter exchange. See the
	// package comment.
	Queue string

	// Declare, if set, declares the queue, exchange and bindings on each new
	// channel. It must not keep the channel. If Declare is nil, the queue must
	// exist.
	Declare func(ch *amqp.Channel) error

	// Prefetch is the maximum number of unacknowledged deliveries, from 1 to
	// 65,535. Memory use is at most Prefetch times the largest message. Defaults
	// to 200.
	Prefetch int

	// Exclusive makes the source the only consumer of a classic queue, which
	// keeps the messages in order; see the package comment. While another
	// consumer has the queue, the source retries at least every five seconds. Run
	// refuses a quorum queue, which does not enforce exclusivity.
	//
	// This is AMQP's exclusive consumer. Do not declare the queue itself as exclusive: the broker deletes
	// such a queue with its connection.
	Exclusive bool

	// SingleActiveConsumer states that the queue was declared with
	// x-single-active-consumer, which keeps the messages in order; see the
	// package comment. If its permissions allow, the source verifies this, and
	// Run refuses a queue without the argument. Otherwise the source logs a warning.
	SingleActiveConsumer bool

	// ConsumerTag names the consumer in the broker's management UI, in at most
	// 255 bytes. Defaults to "semel-" and a random suffix.
	ConsumerTag string

	// --- Shutdown, pauses and redeliveries ---

	// DrainTimeout is how long Run waits for its deliveries after its context has
	// ended. A negative value means no limit. Defaults to 40 s, so that the
	// inbox's own drain timeout and grace period expire first.
	DrainTimeout time.Duration

	// HoldTime is how long one pause keeps the prefetched messages of a quorum queue. Keeping them is called
	// a hold. After that time they return to the broker, which counts each return against its delivery limit.
	// If negative, every pause returns them immediately. Defaults to 5 minutes, and to 1 minute for a source
	// that keeps order, because its standby gets no messages meanwhile.
	//
	// The inbox can end a pause to test a dependency in its Config.Gates, and the next pause starts a new
	// hold. Only HoldAge limits such a series.
	//
	// On a classic queue, HoldTime limits how long a paused source that keeps
	// order waits for its started messages. Its standby then takes over. If HoldTime
	// is negative, that limit is 1 minute.
	HoldTime time.Duration

	// HoldAge ends a hold when the oldest unacknowledged delivery, started or not,
	// reaches this age. Keep it below the broker's consumer timeout, which is 30
	// minutes by default. It must not be negative. Defaults to 15 minutes.
	HoldAge time.Duration

	// StoreAfter is the x-delivery-count from which the inbox stores a message in
	// its table and acknowledges it, so that the broker cannot drop it. A negative
	// value turns that off. Defaults to 10. If the queue was declared with a delivery
	// limit below 20, the default is half of that limit, but at least 3 and never more
	// than the limit. Set StoreAfter if a policy lowers the limit: the source cannot
	// see policies.
	StoreAfter int

	// --- Connection and logging ---

	// ConnectTimeout bounds dialling, TLS and the AMQP handshake together, for
	// each node. Defaults to 10 s.
	ConnectTimeout time.Duration

	// RequestTimeout bounds each request and each write to the broker. On a
	// timeout the source closes the connection. Defaults to 10 s.
	RequestTimeout time.Duration

	// AMQP holds the client library's options: TLS, SASL, frame size, heartbeat
	// (10 s by default). Its Dial and Recovery must be nil, because this package
	// manages the socket and reconnects.
	AMQP amqp.Config

	// Dial replaces the plain TCP dialler, for example for a proxy. It receives
	// the address of the node that the source tries next.
	Dial DialFunc

	// Logger receives operational events. Defaults to [slog.Default].
	Logger *slog.Logger
}

// withDefaults returns a checked copy of c with its defaults filled in.
func (c SourceConfig) withDefaults() (SourceConfig, error) {
	c.Prefetch = cmp.Or(c.Prefetch, 200)
	if c.inOrder() {
		c.HoldTime = cmp.Or(c.HoldTime, orderedHoldTime)
	}
	c.HoldTime = cmp.Or(c.HoldTime, 5*time.Minute)
	c.HoldAge = cmp.Or(c.HoldAge, 15*time.Minute)
	c.DrainTimeout = cmp.Or(c.DrainTimeout, 40*time.Second)
	c.ConnectTimeout = cmp.Or(c.ConnectTimeout, 10*time.Second)
	c.RequestTimeout = cmp.Or(c.RequestTimeout, 10*time.Second)
	c.ConsumerTag = cmp.Or(c.ConsumerTag, "semel-"+rand.Text())
	c.Logger = cmp.Or(c.Logger, slog.Default())
	var conflict error
	if c.Exclusive && c.SingleActiveConsumer {
		conflict = errors.New("set Exclusive or SingleActiveConsumer, not both: a queue with a single active consumer refuses exclusive ones")
	}
	return c, errors.Join(
		conflict,
		checkLength("Queue", c.Queue),
		required("Queue", c.Queue),
		checkLength("ConsumerTag", c.ConsumerTag),
		checkPositive("HoldAge", c.HoldAge),
		checkRange("Prefetch", c.Prefetch, 1, maxPrefetch),
		c.link().validate(),
	)
}

// inOrder reports whether the queue is configured for one consumer at a time.
// The source then also returns messages in order.
func (c SourceConfig) inOrder() bool { return c.Exclusive || c.SingleActiveConsumer }

// link returns the connection settings, in the form that sources and publishers share.
func (c SourceConfig) link() link {
	nodes, err := parseNodes(c.URL, c.AMQP.Vhost)
	return link{
		nodes: nodes, badURL: err, config: c.AMQP, dial: c.Dial, name: "semel source " + c.Queue, log: c.Logger,
		connectTimeout: c.ConnectTimeout, requestTimeout: c.RequestTimeout,
	}
}

// PublisherConfig configures a [Publisher]. URL is required.
//
// The other usual fields are [PublisherConfig.Exchange] and [PublisherConfig.Declare].
type PublisherConfig struct {
	// --- Destination ---

	// URL is the broker: amqp://user:password@host:port/vhost, or amqps.
	// It may list several nodes, as in amqp://user:password@a,b,c/vhost; see the
	// package comment. It never appears in a log line or an error.
	URL string

	// Exchange is where messages are published. Empty is the broker's default
	// exchange, which routes by queue name.
	Exchange string

	// ExchangeOf, if set, selects the exchange of each message and replaces
	// Exchange. Use outbox.AggregateType for one exchange per aggregate type. It
	// must be safe for concurrent use and must not change the message.
	ExchangeOf func(*handler.Message) string

	// RoutingKey gives a message's routing key. Defaults to the message's type.
	// It must be safe for concurrent use and must not change the message.
	RoutingKey func(*handler.Message) string

	// Declare, if set, declares exchanges, queues and bindings on each new
	// channel. If Declare is nil, the exchanges must exist.
	//
	// If one exists with another type or other arguments, the broker answers with 406, and a relay refuses
	// to start. A running relay reports that conflict, and resumes after the repair.
	Declare func(ch *amqp.Channel) error

	// --- Limits ---

	// Window is the maximum number of unconfirmed messages. Further messages
	// wait. Defaults to 500.
	Window int

	// MaxPayload is the largest payload in bytes; a larger one fails
	// permanently without being sent. If the broker's max_message_size is lower,
	// a message above that fails in the same way after it was sent. Defaults to 16 MB.
	MaxPayload int

	// --- Connection and logging ---

	// ConnectTimeout bounds dialling, TLS and the AMQP handshake together, for
	// each node. Defaults to 10 s.
	ConnectTimeout time.Duration

	// RequestTimeout bounds each request, each write, and the wait for the next
	// confirm. On a timeout the publisher closes the connection. The timeout is
	// suspended while the broker blocks publishers. Defaults to 10 s.
	RequestTimeout time.Duration

	// AMQP holds the client library's own options; see [SourceConfig.AMQP].
	AMQP amqp.Config

	// Dial replaces the plain TCP dialler, for example for a proxy. It receives
	// the address of the node that the publisher tries next.
	Dial DialFunc

	// Logger receives operational events. Defaults to [slog.Default].
	Logger *slog.Logger
}

// withDefaults returns a checked copy of c with its defaults filled in.
func (c PublisherConfig) withDefaults() (PublisherConfig, error) {
	c.Window = cmp.Or(c.Window, 500)
	c.MaxPayload = cmp.Or(c.MaxPayload, 16<<20)
	c.ConnectTimeout = cmp.Or(c.ConnectTimeout, 10*time.Second)
	c.RequestTimeout = cmp.Or(c.RequestTimeout, 10*time.Second)
	if c.RoutingKey == nil {
		c.RoutingKey = func(msg *handler.Message) string { return msg.Type }
	}
	var conflict error
	if c.ExchangeOf == nil {
		exchange := c.Exchange
		c.ExchangeOf = func(*handler.Message) string { return exchange }
	} else if c.Exchange != "" {
		conflict = errors.New("set Exchange or ExchangeOf, not both")
	}
	c.Logger = cmp.Or(c.Logger, slog.Default())
	return c, errors.Join(
		conflict,
		checkLength("Exchange", c.Exchange),
		checkRange("Window", c.Window, 1, maxPrefetch),
		checkRange("MaxPayload", c.MaxPayload, 1, 512<<20),
		c.link().validate(),
	)
}

func (c PublisherConfig) link() link {
	nodes, err := parseNodes(c.URL, c.AMQP.Vhost)
	return link{
		nodes: nodes, badURL: err, config: c.AMQP, dial: c.Dial, name: "semel publisher", log: c.Logger,
		connectTimeout: c.ConnectTimeout, requestTimeout: c.RequestTimeout,
	}
}

// validate checks the connection settings.
func (l link) validate() error {
	var badDial, badRecovery error
	if l.config.Dial != nil {
		badDial = errors.New("AMQP.Dial must be nil: use Dial")
	}
	if l.config.Recovery != nil {
		badRecovery = errors.New("AMQP.Recovery must be nil: this package reconnects itself")
	}
	return errors.Join(l.badURL, badDial, badRecovery,
		checkPositive("ConnectTimeout", l.connectTimeout), checkPositive("RequestTimeout", l.requestTimeout))
}

func required(name, value string) error {
	if value == "" {
		return fmt.Errorf("%s is required", name)
	}
	return nil
}

func checkLength(name, value string) error {
	if len(value) > maxShortString {
		return fmt.Errorf("%s must have at most %d bytes, has %d", name, maxShortString, len(value))
	}
	return nil
}

func checkRange(name string, value, low, high int) error {
	if value < low || value > high {
		return fmt.Errorf("%s must be from %d to %d, is %d", name, low, high, value)
	}
	return nil
}

func checkPositive(name string, value time.Duration) error {
	if value < 0 {
		return fmt.Errorf("%s must be positive, is %s", name, value)
	}
	return nil
}
