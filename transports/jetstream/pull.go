package jetstream

import (
	"context"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"
)

// This file makes pull requests without the client's Fetch, which hides two faults. Fetch reports a pull without
// an answer as an empty one, so a missing permission looks like an idle stream. And it takes a producer's empty
// message with a header Status for the server's own, so that message never arrives.

const (
	// pullWait is how long the server keeps a pull open. A shutdown waits for the open pull.
	pullWait = 500 * time.Millisecond

	// maxBatch keeps the answer to one pull below the 64 MB that a server buffers for a client by default.
	maxBatch = 50

	// statusExpired is the status with which the server ends a pull that it could not fill.
	statusExpired = "408"
)

// pull asks for up to n messages, which the server sends within wait. It calls take with each burst of them,
// without waiting for the rest. An error of take ends the pull.
//
// pull has no context, because the server counts a message as delivered even if its pull was cancelled.
func (c consumer) pull(n int, wait time.Duration, take func([]*nats.Msg) error) error {
	conn, err := c.connection.current()
	if err != nil {
		return err
	}
	arrivals := make(chan *nats.Msg, n+1) // the client drops what does not fit: n messages and a status
	subscription, err := conn.ChanSubscribe(conn.NewInbox(), arrivals)
	if err != nil {
		return err
	}
	defer subscription.Unsubscribe() //nolint:errcheck // it fails only if the connection is closed
	subject := natsjs.DefaultAPIPrefix + "CONSUMER.MSG.NEXT." + c.config.Stream + "." + c.config.Consumer
	if err := conn.PublishRequest(subject, subscription.Subject, fmt.Appendf(nil, `{"batch":%d,"expires":%d}`, n, wait)); err != nil {
		return c.connection.explain(err)
	}
	for n > 0 {
		first, err := c.await(arrivals, wait+requestTimeout)
		if err != nil {
			return err
		}
		burst, status := burstOf(first, arrivals, n)
		if err := take(burst); err != nil {
			return err
		}
		if status != nil {
			return errorOf(status)
		}
		n -= len(burst)
	}
	return nil
}

// await returns the next arrival. It fails after timeout, or soon after the connection is lost.
func (c consumer) await(arrivals <-chan *nats.Msg, timeout time.Duration) (*nats.Msg, error) {
	for waited := time.Duration(0); waited < timeout; waited += pullWait {
		select {
		case m := <-arrivals:
			return m, nil
		case <-time.After(pullWait):
		}
		if _, err := c.connection.current(); err != nil && len(arrivals) == 0 {
			return nil, err
		}
	}
	return nil, c.connection.explain(context.DeadlineExceeded)
}

// burstOf returns first and the messages that have already arrived behind it, at most n. If a status follows
// them, it returns that too. Only a message of the stream has a reply subject.
func burstOf(first *nats.Msg, arrivals <-chan *nats.Msg, n int) (burst []*nats.Msg, status *nats.Msg) {
	for m := first; ; m = <-arrivals {
		if m.Reply == "" {
			return burst, m
		}
		burst = append(burst, m)
		if len(burst) == n || len(arrivals) == 0 {
			return burst, nil
		}
	}
}

// errorOf returns nil if status is the normal end of a pull.
func errorOf(status *nats.Msg) error {
	code := status.Header.Get("Status")
	if code == statusExpired {
		return nil
	}
	return fmt.Errorf("the server ended the pull with the status %s %q", code, status.Header.Get("Description"))
}
