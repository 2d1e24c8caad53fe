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
// Other commonly used fields are [SourceConfig.Declare], to create the queue, and
// [SourceConfig.SingleActiveConsumer] or [SourceConfig.Exclusive], to keep its messages in order.
type SourceConfig struct {
	// --- The queue and its consumer ---

	// URL is the broker's address, in the form amqp://user:password@host:port/vhost (use amqps for
	// TLS). It can list several nodes, as in amqp://user:password@a,b,c/vhost. See "Several nodes"
	// in the package documentation. The URL never appears in a log message or an error.
	URL string

	// Queue is the queue to consume. It must be durable, and must be neither exclusive nor
	// auto-delete. The source logs a warning at startup if the queue has a limit that drops
	// messages, but has no dead letter exchange. See "Queues that drop messages" in the package
	// documentation.
	Queue string

	// Declare, if set, declares the queue, exchange and bindings whenever the source opens a
	// channel. The function must not keep the channel. By default, the queue must already exist.
	Declare func(ch *amqp.Channel) error

	// Prefetch is the maximum number of unacknowledged deliveries, from 1 to
	// 65,535. Memory use is at most Prefetch times the largest message. Defaults
	// to 200.
	Prefetch int

	// Exclusive makes the source the only consumer of a classic queue, which keeps the messages in
	// order. See "Order" in the package documentation. While another consumer is reading the queue,
	// the source tries again at least every five seconds. Run returns an error for a quorum queue,
	// because quorum queues do not enforce exclusivity.
	//
	// This setting creates what AMQP calls an exclusive consumer. Do not declare the queue itself
	// as exclusive, because the broker deletes such a queue when its connection closes.
	Exclusive bool

	// SingleActiveConsumer tells the source that the queue was declared with
	// x-single-active-consumer, which keeps the messages in order. See "Order" in the package
	// documentation. If the source has the necessary permissions, it verifies this, and Run returns
	// an error if the queue lacks that argument. Without those permissions, the source logs a
	// warning.
	SingleActiveConsumer bool

	// ConsumerTag is the consumer's name in the broker's management UI. It can be at most 255 bytes
	// long. Defaults to "semel-" followed by a random suffix.
	ConsumerTag string

	// --- Shutdown, pauses and redeliveries ---

	// DrainTimeout is how long Run waits for in-flight deliveries after its context has been
	// cancelled. A negative value means no limit. Defaults to 40 s. That leaves enough time for the
	// consumer's own DrainTimeout and WatchdogGrace to expire first.
	DrainTimeout time.Duration

	// HoldTime is how long the source holds on to messages prefetched from a quorum queue while the
	// consumer is paused. This period is called a hold. When it ends, the source returns the
	// messages to the broker, and each return counts towards the queue's delivery limit. If the
	// value is negative, the messages are returned as soon as the consumer pauses. Defaults to 5
	// minutes, or to 1 minute for a source that preserves order. The time is shorter for such a
	// source because its standby receives no messages during a hold.
	//
	// The consumer can interrupt a pause to test a dependency in its Config.Gates, and the next
	// pause then begins a new hold. Only HoldAge limits such a series of holds.
	//
	// On a classic queue, HoldTime limits how long a paused source that keeps messages in order
	// waits for the messages that are being handled. Its standby then takes over. If HoldTime is
	// negative, that limit is 1 minute.
	HoldTime time.Duration

	// HoldAge is the maximum age that an unacknowledged delivery can reach before a paused source
	// returns its messages to the broker. The limit applies whether or not the delivery's handler
	// has started. Keep the value below the broker's consumer timeout, which is 30 minutes by
	// default. It must not be negative. Defaults to 15 minutes.
	HoldAge time.Duration

	// StoreAfter is the x-delivery-count at which Semel stores a message in the inbox table and
	// acknowledges it, so that the broker cannot drop it. A negative value turns this off. Defaults
	// to 10.
	//
	// If the queue was declared with a delivery limit below 20, the default is half of that limit,
	// but at least 3 and never more than the limit. The source cannot see policies, so set
	// StoreAfter yourself if a policy lowers the limit.
	StoreAfter int

	// --- Connection and logging ---

	// ConnectTimeout is the timeout for connecting to a single node, including TLS and the AMQP
	// handshake. Defaults to 10 s.
	ConnectTimeout time.Duration

	// RequestTimeout is the timeout for each request or write to the broker. After a timeout, the
	// source closes the connection. Defaults to 10 s.
	RequestTimeout time.Duration

	// AMQP contains options for the AMQP client library, such as TLS, SASL, frame size and
	// heartbeat. The heartbeat is 10 s unless you set it. The fields Dial and Recovery must be nil,
	// because this package manages the socket and reconnects by itself.
	AMQP amqp.Config

	// Dial replaces the plain TCP dialler, for example to connect through a proxy. It receives the
	// address of the node that the source is about to try.
	Dial DialFunc

	// Logger receives the source's log messages. Defaults to [slog.Default].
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
// Other commonly used fields are [PublisherConfig.Exchange] and [PublisherConfig.Declare].
type PublisherConfig struct {
	// --- Destination ---

	// URL is the broker's address, in the form amqp://user:password@host:port/vhost (use amqps for
	// TLS). It can list several nodes, as in amqp://user:password@a,b,c/vhost. See "Several nodes"
	// in the package documentation. The URL never appears in a log message or an error.
	URL string

	// Exchange is the exchange to which messages are published. Defaults to the broker's default
	// exchange, which routes by queue name.
	Exchange string

	// ExchangeOf, if set, returns the exchange for each message, as an alternative to a fixed
	// Exchange. To have one exchange for each aggregate type, use outbox.AggregateType. The
	// function must be safe for concurrent use, and must not change the message.
	ExchangeOf func(*handler.Message) string

	// RoutingKey returns the routing key for a message. Defaults to the message's type. The
	// function must be safe for concurrent use, and must not change the message.
	RoutingKey func(*handler.Message) string

	// Declare, if set, declares exchanges, queues and bindings whenever the publisher opens a
	// channel. By default, the exchanges must already exist.
	//
	// If an exchange or a queue already exists with a different type or different arguments, the
	// broker responds with 406, and a relay fails to start. A relay that is already running reports
	// the conflict, and resumes once you have resolved it.
	Declare func(ch *amqp.Channel) error

	// --- Limits ---

	// Window is the maximum number of unconfirmed messages. Further messages
	// wait. Defaults to 500.
	Window int

	// MaxPayload is the maximum payload size that the publisher sends, in bytes. A larger message
	// fails permanently without being sent. If the broker's max_message_size is lower, a message
	// above that size also fails permanently, but only after it has been sent. Defaults to 16 MiB.
	MaxPayload int

	// --- Connection and logging ---

	// ConnectTimeout is the timeout for connecting to a single node, including TLS and the AMQP
	// handshake. Defaults to 10 s.
	ConnectTimeout time.Duration

	// RequestTimeout is the timeout for each request or write, and for waiting for the next
	// confirmation. After a timeout, the publisher closes the connection. The timeout is suspended
	// while the broker is blocking publishers. Defaults to 10 s.
	RequestTimeout time.Duration

	// AMQP contains options for the AMQP client library. See [SourceConfig.AMQP].
	AMQP amqp.Config

	// Dial replaces the plain TCP dialler, for example to connect through a proxy. It receives the
	// address of the node that the publisher is about to try.
	Dial DialFunc

	// Logger receives the publisher's log messages. Defaults to [slog.Default].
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
