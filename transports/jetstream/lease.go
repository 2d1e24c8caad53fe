package jetstream

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
)

// linger is how long answered messages wait for the others of their burst, so that one confirmation serves all.
const linger = 20 * time.Millisecond

var errIgnored = errors.New("the server has ignored the acknowledgement for a whole AckWait")

// incarnation is a consumer from its creation until its deletion. It is safe for concurrent use.
//
// A recreated stream uses the same sequence numbers again, and the server checks nothing else in an answer.
// So an answer for a message of a deleted consumer could acknowledge another message.
type incarnation struct {
	created   time.Time
	term      atomic.Int64 // a time.Duration, which an operator can change
	isDeleted atomic.Bool
}

// lease is the [leasing.Broker] for one burst of messages. Their handles are their reply subjects.
//
// A failed renewal revokes no delivery. The server may have dropped the message after its last delivery, and the
// source then has the only copy.
type lease struct {
	run *run
	of  *incarnation

	// ignoredSince is the time of the first acknowledgement that got no answer, or zero.
	ignoredSince time.Time
}

func (l *lease) Term() time.Duration { return time.Duration(l.of.term.Load()) }

func (l *lease) Renew(ctx context.Context, replies []string) []error {
	return slices.Repeat([]error{l.answer(ctx, "renew leases", replies, "+WPI")}, len(replies))
}

// Acknowledge gives up if a connected server stays silent. That server ignores a sequence number that it has not
// delivered, as after a crash that has lost its last writes.
func (l *lease) Acknowledge(ctx context.Context, replies []string) []error {
	err := l.answer(ctx, "acknowledge messages", replies, "+ACK")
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
	oldestFirst := slices.Clone(replies) // the server redelivers in the order of the releases
	slices.Reverse(oldestFirst)
	_ = l.answer(ctx, "release messages", oldestFirst, "-NAK")
	return make([]error, len(replies))
}

func (*lease) IsLost(err error) bool { return errors.Is(err, errIgnored) }

func (l *lease) WarnOfLoss(ctx context.Context, cause error) {
	l.run.source.health.Warn(ctx, "acknowledgement was not confirmed: JetStream may deliver a copy", cause)
}

func (l *lease) answer(ctx context.Context, operation string, replies []string, body string) error {
	if l.of.isDeleted.Load() {
		return nil
	}
	if err := l.run.consumer.answer(ctx, replies, body); err != nil {
		return fmt.Errorf("%s: %w", operation, err)
	}
	return nil
}
