package jetstream

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats.go"
)

// linger is how long answered messages wait for the others of their burst, so that one confirmation serves all.
const linger = 20 * time.Millisecond

var errIgnored = errors.New("the server has ignored the acknowledgement for a whole AckWait")

// The bodies of the replies to a message.
const (
	renewal         = "+WPI"
	acknowledgement = "+ACK"
	release         = "-NAK"
)

// lease is the [leasing.Broker] for one burst of messages. Their handles are their reply subjects.
//
// A failed renewal revokes no delivery. The server may have dropped the message after its last delivery, and the
// source then has the only copy.
type lease struct {
	run *run
	of  *incarnation

	// last is set if the lease has one message, which is on its last delivery.
	last *nats.MsgMetadata

	// ignoredSince is the time of the first acknowledgement that got no answer, or zero.
	ignoredSince time.Time
}

func (l *lease) Term() time.Duration { return time.Duration(l.of.term.Load()) }

func (l *lease) Renew(ctx context.Context, replies []string) []error {
	return slices.Repeat([]error{l.answer(ctx, "renew leases", replies, renewal)}, len(replies))
}

// Acknowledge gives up if a connected server stays silent. That server ignores a sequence number that it has not
// delivered, as after a crash that has lost its last writes.
func (l *lease) Acknowledge(ctx context.Context, replies []string) []error {
	err := l.answer(ctx, "acknowledge messages", replies, acknowledgement)
	switch {
	case !errors.Is(err, context.DeadlineExceeded), errors.Is(err, nats.ErrPermissionViolation):
	case l.ignoredSince.IsZero():
		l.ignoredSince = time.Now()
	case time.Since(l.ignoredSince) > l.Term():
		err = errIgnored
	}
	return slices.Repeat([]error{err}, len(replies))
}

// Release reports no failure, because a repeat could take a message from its next holder. The lease then expires.
func (l *lease) Release(ctx context.Context, replies []string) []error {
	if l.last != nil {
		l.run.reportDrop(ctx, l.last)
	}
	oldestFirst := slices.Clone(replies) // the server redelivers in the order of the releases
	slices.Reverse(oldestFirst)
	_ = l.answer(ctx, "release messages", oldestFirst, release)
	return make([]error, len(replies))
}

func (*lease) IsLost(err error) bool { return errors.Is(err, errIgnored) }

func (l *lease) WarnOfLoss(ctx context.Context, cause error) {
	l.run.source.health.Warn(ctx, "acknowledgement was not confirmed: JetStream may redeliver the message", cause)
}

// answer sends nothing for the messages of a deleted consumer. A renewal needs no proof of that, because it does
// another message no harm.
func (l *lease) answer(ctx context.Context, operation string, replies []string, body string) error {
	c := l.run.consumer
	conn, err := c.connection.current()
	if err == nil && body != renewal {
		err = l.of.verify(ctx, c, conn)
	}
	if l.of.isDeleted.Load() {
		return nil
	}
	if err == nil {
		err = c.answer(ctx, conn, replies, body)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", operation, err)
	}
	return nil
}
