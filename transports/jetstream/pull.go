package jetstream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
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

	// maxBatch limits the messages of one pull.
	maxBatch = 50

	// subjectRoom is room for a message's subject and reply subject, which count against the bytes of a pull.
	subjectRoom = 8 << 10

	// statusExpired is the status with which the server ends a pull that it could not fill.
	statusExpired = "408"

	// These descriptions mark a status 409 as a normal end: the next message does not fit, or the batch is complete.
	descriptionFull     = "Message Size Exceeds MaxBytes"
	descriptionComplete = "Batch Completed"
)

var errFirstTooLarge = errors.New("the first message exceeds the bytes of the pull")

// pull asks for up to n messages. It calls take with each burst of them, without waiting for the rest.
// An error of take ends the pull.
//
// A pull has only as many bytes as the largest message. The server disconnects a client that reads too slowly, and
// counts the unsent messages as delivered. A message above the pull's bytes gets a pull of its own without that limit,
// which the server allows despite MaxRequestMaxBytes.
//
// pull has no context, because the server counts a message as delivered even if its pull was cancelled.
func (c consumer) pull(n int, settings *natsjs.ConsumerConfig, take func([]*nats.Msg) error) error {
	conn, err := c.connection.current()
	if err != nil {
		return err
	}
	wait := min(pullWait, cmp.Or(settings.MaxRequestExpires, pullWait))
	maxBytes := int(conn.MaxPayload()) + subjectRoom
	maxBytes = min(maxBytes, cmp.Or(settings.MaxRequestMaxBytes, maxBytes))
	err = c.request(conn, n, maxBytes, wait, take)
	if errors.Is(err, errFirstTooLarge) {
		return c.request(conn, 1, 0, wait, take)
	}
	return err
}

// request makes one pull request, which the server answers within wait. A maxBytes of 0 sets no limit.
func (c consumer) request(conn *nats.Conn, n, maxBytes int, wait time.Duration, take func([]*nats.Msg) error) error {
	arrivals := make(chan *nats.Msg, n+1) // the client drops what does not fit: n messages and a status
	subscription, err := conn.ChanSubscribe(conn.NewInbox(), arrivals)
	if err != nil {
		return err
	}
	defer subscription.Unsubscribe() //nolint:errcheck // it fails only if the connection is closed
	subject := natsjs.DefaultAPIPrefix + "CONSUMER.MSG.NEXT." + c.config.Stream + "." + c.config.Consumer
	body := fmt.Appendf(nil, `{"batch":%d,"max_bytes":%d,"expires":%d}`, n, maxBytes, wait)
	if err := conn.PublishRequest(subject, subscription.Subject, body); err != nil {
		return c.connection.explain(err)
	}
	for due, size := n, 0; due > 0 && (maxBytes == 0 || size < maxBytes); { // no status follows if the bytes fit exactly
		first, err := c.await(arrivals, wait+requestTimeout)
		if err != nil {
			return err
		}
		burst, status := burstOf(first, arrivals, due)
		if err := take(burst); err != nil {
			return err
		}
		due -= len(burst)
		for _, m := range burst {
			size += m.Size()
		}
		if status == nil {
			continue
		}
		unsent, ok := unsentOf(status)
		if !ok {
			return errorOf(status)
		}
		if unsent == n {
			return errFirstTooLarge
		}
		due -= unsent // in a cluster, this status overtakes the messages, which wait for their replication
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

// unsentOf returns the number of requested messages that will not come, if status ends a pull that is full.
func unsentOf(status *nats.Msg) (unsent int, ok bool) {
	description := status.Header.Get("Description")
	unsent, err := strconv.Atoi(status.Header.Get("Nats-Pending-Messages"))
	return unsent, err == nil && (description == descriptionFull || description == descriptionComplete)
}

// errorOf returns nil if status ends a pull that has expired.
func errorOf(status *nats.Msg) error {
	code := status.Header.Get("Status")
	if code == statusExpired {
		return nil
	}
	return fmt.Errorf("the server ended the pull with the status %s %q", code, status.Header.Get("Description"))
}
