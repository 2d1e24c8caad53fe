package jetstream

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"
)

const (
	// requestTimeout bounds a request of the source.
	requestTimeout = 5 * time.Second

	// minTerm is the shortest lease that leaves time for a renewal.
	minTerm = time.Second

	// minMaxDeliver is the lowest MaxDeliver that leaves a spare delivery after the first one near the limit.
	minMaxDeliver = 3
)

var errUnfit = errors.New("the consumer's settings are unsafe")

// consumer makes the requests to one of the server's consumers. It repeats nothing, and is safe for concurrent use.
type consumer struct {
	connection *connection
	config     *SourceConfig
}

// inspect returns the consumer's settings and counts. Its error wraps errUnfit if the source must not read the consumer.
func (c consumer) inspect(ctx context.Context) (*natsjs.ConsumerInfo, error) {
	conn, err := c.connection.current()
	if err != nil {
		return nil, err
	}
	info, err := c.lookUp(ctx, conn)
	if errors.Is(err, natsjs.ErrNotPullConsumer) {
		return nil, fmt.Errorf("%w: DeliverSubject is set, so leases would expire in the client's buffer: use a pull consumer", errUnfit)
	}
	if err != nil {
		return nil, err
	}
	if err := c.check(&info.Config); err != nil {
		return nil, fmt.Errorf("%w: %w", errUnfit, err)
	}
	return info, nil
}

func (c consumer) lookUp(ctx context.Context, conn *nats.Conn) (*natsjs.ConsumerInfo, error) {
	client, err := natsjs.New(conn)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	found, err := client.Consumer(ctx, c.config.Stream, c.config.Consumer)
	if err != nil {
		return nil, fmt.Errorf("look up the consumer: %w", c.connection.explain(err))
	}
	return found.CachedInfo(), nil
}

// check returns an error for each setting that the source refuses.
func (c consumer) check(settings *natsjs.ConsumerConfig) error {
	var errs []error
	refuse := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if settings.AckPolicy != natsjs.AckExplicitPolicy {
		refuse("AckPolicy is %s, which acknowledges unhandled messages: use AckExplicit", settings.AckPolicy)
	} else if term := termOf(settings); term < minTerm {
		refuse("AckWait or BackOff has %s, which leaves no time for a renewal: use at least %s", term, minTerm)
	}
	if settings.HeadersOnly {
		refuse("HeadersOnly drops the payloads: turn it off")
	}
	if settings.InactiveThreshold > 0 {
		refuse("InactiveThreshold is %s, so a pause or an outage deletes the consumer: set Durable, and no threshold", settings.InactiveThreshold)
	}
	if settings.MaxDeliver > 0 && settings.MaxDeliver < minMaxDeliver {
		refuse("MaxDeliver is %d, so a deploy or a crash can drop a message: use -1, or at least %d", settings.MaxDeliver, minMaxDeliver)
	}
	if settings.PriorityPolicy != natsjs.PriorityPolicyNone {
		refuse("PriorityPolicy is set, but the source joins no priority group: remove it")
	}
	if c.config.Ordered && settings.MaxAckPending != 1 {
		refuse("MaxAckPending is %d, which does not guarantee ordering: use 1, as SourceConfig.Ordered states", settings.MaxAckPending)
	}
	return errors.Join(errs...)
}

// termOf returns the shortest time after which the server redelivers a message.
func termOf(settings *natsjs.ConsumerConfig) time.Duration {
	if len(settings.BackOff) > 0 { // it replaces AckWait
		return slices.Min(settings.BackOff)
	}
	return settings.AckWait
}

// answer sends body, such as "+ACK", to the reply subjects of messages, in their order. The server handles a
// connection's answers in order, so only the last one asks for a confirmation. If an earlier one is lost in a
// failover, the server redelivers its message.
func (c consumer) answer(ctx context.Context, conn *nats.Conn, replies []string, body string) error {
	last := len(replies) - 1
	for _, reply := range replies[:last] {
		if err := conn.Publish(reply, []byte(body)); err != nil {
			return c.connection.explain(err)
		}
	}
	_, err := conn.RequestWithContext(ctx, replies[last], []byte(body))
	return c.connection.explain(err)
}

func isMissing(err error) bool {
	return errors.Is(err, natsjs.ErrConsumerNotFound) || errors.Is(err, natsjs.ErrStreamNotFound)
}

// isRefusal reports whether err lasts until an operator acts.
func isRefusal(err error) bool {
	return isMissing(err) || errors.Is(err, errUnfit) || errors.Is(err, nats.ErrAuthorization) || errors.Is(err, nats.ErrPermissionViolation)
}
