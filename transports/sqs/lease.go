package sqs

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/semel-go/semel/handler"
)

// SQS hides a received message only for the visibility timeout, and then delivers it again. This file
// renews that timeout until the sink has answered. The sink either settles a message, whose outcome is
// then committed, or returns it. A settled message is deleted. A returned one is released: it becomes
// visible again.

const (
	// maxLease stays just within the 12 hours after a receive, beyond which SQS refuses a renewal.
	maxLease = 12*time.Hour - time.Minute

	// linger is how long answered messages wait for the other messages of their receive, so that one request
	// can delete or release all of them.
	linger = time.Second
)

var errLeaseEnded = errors.New("SQS hides a message for at most 12 hours")

// lease holds the messages of one receive, until each is deleted or released. They are at most
// ten, so one request serves all. One goroutine runs [lease.deliver]. Another runs [lease.keep], and only that
// one uses the lease's changing fields, so they need no mutex.
//
// SQS gives out no message of a FIFO group while an earlier one is hidden. So order needs no
// coordination between leases: each delivers its own messages in order, without a gap.
type lease struct {
	run *run

	// ends is the time until which the lease can keep its messages hidden: see maxLease.
	ends time.Time

	// held has the messages that are neither deleted nor released yet, in the order of the receive.
	held []*receipt

	// answers has room for every message, so that the sink never waits.
	answers chan answer

	// revoke takes back the deliveries that have not started.
	revoke func()

	// polling is closed during a shutdown, when the run's last receive has ended. collect then sets it to nil.
	// A shutdown releases no message before that: see [lease.finish].
	polling <-chan struct{}
}

// receipt is one held message.
type receipt struct {
	// handle is the receipt handle, by which requests to SQS name the message.
	handle string

	// group is the message's FIFO group. On a standard queue, each message has its own.
	group string

	state state

	// lost is set when the message can no longer be kept hidden.
	lost bool
}

// state is the sink's answer to a delivery.
type state int

const (
	unanswered state = iota
	settled
	returned
)

type answer struct {
	receipt *receipt
	state   state
}

// startLease starts the goroutines that deliver and keep the messages of one receive. The argument asked is
// the time at which that receive began.
func (r *run) startLease(ctx context.Context, received []types.Message, asked time.Time) {
	delivering, stopDelivering := context.WithCancel(ctx)
	revoked := make(chan struct{})
	l := &lease{run: r, ends: asked.Add(maxLease), answers: make(chan answer, len(received)), polling: r.pollsEnded}
	l.revoke = sync.OnceFunc(func() {
		stopDelivering()
		close(revoked)
	})
	deliveries := make([]*handler.Delivery, len(received))
	for i := range received {
		m := &received[i]
		held := &receipt{handle: aws.ToString(m.ReceiptHandle), group: cmp.Or(r.source.groupOf(m), aws.ToString(m.MessageId))}
		l.held = append(l.held, held)
		deliveries[i] = &handler.Delivery{
			Message:   r.source.message(ctx, m),
			Revoked:   revoked,
			NearLimit: r.settings.maxReceives > 0 && receiveCount(m) > r.settings.maxReceives/2,
			Settled:   func() { l.answers <- answer{held, settled} },
			Returned: func(error) {
				stopDelivering() // a later message must not overtake this one
				l.answers <- answer{held, returned}
			},
		}
	}
	r.leasing.Go(func() { l.deliver(delivering, deliveries) })
	r.leasing.Go(func() { l.keep(ctx) })
}

// deliver passes the deliveries to the sink in order. When ctx ends, it marks the remaining ones as returned.
func (l *lease) deliver(ctx context.Context, deliveries []*handler.Delivery) {
	for len(deliveries) > 0 && l.run.source.awaitResume(ctx) {
		offered := *deliveries[0] // a copy, because a sink may replace its callbacks and then refuse it
		if err := l.run.sink.Deliver(ctx, &offered); err != nil {
			sleep(ctx, retryDelay) // keep the message: each new receive would count against maxReceiveCount
			continue
		}
		deliveries = deliveries[1:]
	}
	for _, d := range deliveries {
		d.Returned(ctx.Err())
	}
}

// keep renews, deletes and releases the messages, until none is left. It outlasts ctx.
func (l *lease) keep(ctx context.Context) {
	defer l.revoke() // the sink watches that channel until it is closed
	tries := &retry{health: &l.run.source.health}
	defer tries.reset()
	interval := l.run.settings.visibility / 3
	renewAt := time.Now().Add(interval)
	for next := renewAt; len(l.held) > 0; {
		l.collect(next) // next is the time of the next renewal, or of the retry after a failure
		began := time.Now()
		var err error
		if !began.Before(renewAt) {
			err = l.renew(ctx)
			if err == nil {
				renewAt = began.Add(l.untilRenewal(interval))
			}
		}
		err = cmp.Or(err, l.finish(ctx))
		if err == nil {
			tries.reset()
			next = renewAt
			continue
		}

		next = time.Now().Add(min(tries.fail(ctx, err), interval/2))
		// An unavailable SQS must not hold up the shutdown. It will redeliver the messages. One quick failure
		// is no outage yet, so that request is repeated.
		isOutage := tries.failures >= outageAfter || time.Since(began) >= requestTimeout/2
		if ctx.Err() != nil && isOutage && l.isAnswered() {
			return
		}
	}
}

// untilRenewal returns the time until the next renewal. It shortens the last interval before l.ends, so that
// renew notices the end of the lease in time.
func (l *lease) untilRenewal(interval time.Duration) time.Duration {
	if left := time.Until(l.ends); left >= time.Second {
		return min(interval, left)
	}
	return interval
}

// collect records answers until the deadline, or until all messages are answered, or the run's last
// receive has ended. Once all messages of one group are answered, it waits at most for linger. On a standard
// queue, each message is a group. collect does not return at each answer, because SQS charges for each request.
func (l *lease) collect(deadline time.Time) {
	due := time.After(time.Until(deadline))
	var lingered <-chan time.Time
	for {
		select {
		case a := <-l.answers:
			a.receipt.state = a.state
			if l.isAnswered() {
				return
			}
			if lingered == nil && l.isGroupAnswered(a.receipt.group) {
				lingered = time.After(linger)
			}
		case <-l.polling:
			l.polling = nil
			return
		case <-lingered:
			return
		case <-due:
			return
		}
	}
}

func (l *lease) isAnswered() bool {
	return !slices.ContainsFunc(l.held, func(m *receipt) bool { return m.state == unanswered })
}

func (l *lease) isGroupAnswered(group string) bool {
	return !slices.ContainsFunc(l.held, func(m *receipt) bool { return m.state == unanswered && m.group == group })
}

// renew keeps the messages hidden. That includes settled ones, whose deletion may be failing.
func (l *lease) renew(ctx context.Context) (failed error) {
	timeout := min(l.run.settings.visibility, time.Until(l.ends))
	if timeout < time.Second { // SQS takes whole seconds, and zero would release the messages
		for _, m := range l.held {
			l.lose(ctx, m, errLeaseEnded)
		}
		return nil
	}
	hide := func(ctx context.Context, handles []string) []error {
		return l.run.source.queue.hide(ctx, handles, timeout)
	}
	for m, err := range l.request(ctx, hide, func(m *receipt) bool { return !m.lost }) {
		if classify(err) == invalid { // SQS will never accept this receipt handle again
			l.lose(ctx, m, err)
		} else {
			failed = cmp.Or(failed, err)
		}
	}
	return failed
}

// lose notes that SQS may give m to another consumer. If the sink has not answered m yet, lose also revokes
// all deliveries of the lease that have not started.
func (l *lease) lose(ctx context.Context, m *receipt, cause error) {
	if h := &l.run.source.health; !m.lost && h.lossLog.allow() {
		h.log.WarnContext(ctx, "visibility timeout has ended: SQS may deliver a copy", slog.Any("error", cause))
	}
	m.lost = true
	if m.state == unanswered {
		l.revoke()
	}
}

// finish deletes the settled messages, and releases the returned ones whose whole group is answered.
func (l *lease) finish(ctx context.Context) error {
	q := l.run.source.queue
	err := l.drop(ctx, l.request(ctx, q.delete, func(m *receipt) bool { return m.state == settled }))
	// During a shutdown, releases wait until this run has no open receive. Such a receive would take a released
	// message again, which counts against the message's maxReceiveCount.
	if ctx.Err() != nil && l.polling != nil {
		return err
	}
	released := l.request(ctx, q.release, func(m *receipt) bool { return m.state == returned && l.isGroupAnswered(m.group) })
	return cmp.Or(err, l.drop(ctx, released))
}

// drop takes the results of a deletion or a release, and removes the successful messages from the lease. It
// also removes a lost message whose request has failed, because SQS redelivers it. The other messages stay
// for a retry, and drop returns one of their errors.
func (l *lease) drop(ctx context.Context, results map[*receipt]error) (failed error) {
	for m, err := range results {
		if classify(err) == invalid {
			l.lose(ctx, m, err)
		} else if err != nil && !m.lost {
			failed = err
			continue
		}
		l.held = slices.DeleteFunc(l.held, func(other *receipt) bool { return other == m })
		l.run.room.Release(1) // the message no longer counts against SourceConfig.Prefetch
	}
	return failed
}

// request calls send for the chosen messages, if there are any, and returns the result of each.
func (l *lease) request(ctx context.Context, send func(context.Context, []string) []error, choose func(*receipt) bool) map[*receipt]error {
	var chosen []*receipt
	var handles []string
	// SQS does not apply a batch atomically. So the first message of a FIFO group comes last in the batch,
	// and blocks its group until SQS has applied the entries of the later messages.
	for _, m := range slices.Backward(l.held) {
		if choose(m) {
			chosen, handles = append(chosen, m), append(handles, m.handle)
		}
	}
	if len(chosen) == 0 {
		return nil
	}
	// Even if two requests time out, there must be time for a renewal before the messages become visible.
	timeout := min(l.run.settings.visibility/4, requestTimeout)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer cancel()
	results := make(map[*receipt]error, len(chosen))
	for i, err := range send(ctx, handles) {
		results[chosen[i]] = err
	}
	return results
}
