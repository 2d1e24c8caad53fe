package leasing

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/pace"
)

// lease holds the messages of one [Batch], until each is acknowledged or released. The sink either settles a
// message, whose outcome is then committed, or returns it. A settled message is acknowledged. A returned one is
// released, so that the broker delivers it again.
//
// One goroutine runs [lease.deliver]. Another runs [lease.keep], and only that one uses the lease's changing
// fields, so they need no mutex.
type lease struct {
	config *Config
	broker Broker

	// ends is [Batch.Ends].
	ends time.Time

	// held has the messages that are neither acknowledged nor released yet, in the order of the batch.
	held []*receipt

	// answers has room for every message, so that the sink never waits.
	answers chan answer

	// revoke takes back the deliveries that have not started.
	revoke func()

	// receiving is closed during a shutdown, when the run's last receive has ended. collect then sets it to nil.
	// A shutdown releases no message before that: see [lease.finish].
	receiving <-chan struct{}
}

// receipt is one held message.
type receipt struct {
	// handle and group are those of [Received].
	handle, group string

	state state

	// lost is set when the message's lease can no longer be renewed.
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

// deliver passes the deliveries to the sink in order. When ctx ends, it marks the remaining ones as returned.
func (l *lease) deliver(ctx context.Context, deliveries []*handler.Delivery) {
	for len(deliveries) > 0 && l.config.Gate.Await(ctx) {
		offered := *deliveries[0] // a copy, because a sink may replace its callbacks and then refuse it
		if err := l.config.Sink.Deliver(ctx, &offered); err != nil {
			pace.Sleep(retryDelay, ctx.Done()) // keep the message: each redelivery counts against the broker's limit
			continue
		}
		deliveries = deliveries[1:]
	}
	for _, d := range deliveries {
		d.Returned(ctx.Err())
	}
}

// keep renews, acknowledges and releases the messages, until none is left. It outlasts ctx.
func (l *lease) keep(ctx context.Context) {
	defer l.revoke() // the sink watches that channel until it is closed
	tries := l.config.Health.NewRetry()
	defer tries.Reset()
	renewAt := time.Now().Add(l.untilRenewal())
	for next := renewAt; len(l.held) > 0; {
		l.collect(next) // next is the time of the next renewal, or of the retry after a failure
		began := time.Now()
		var err error
		if !began.Before(renewAt) {
			err = l.renew(ctx)
			if err == nil {
				renewAt = began.Add(l.untilRenewal())
			}
		}
		err = cmp.Or(err, l.finish(ctx))
		if err == nil {
			tries.Reset()
			next = renewAt
			continue
		}

		next = time.Now().Add(min(tries.Fail(ctx, err), l.broker.Term()/6))
		// An unavailable broker must not hold up the shutdown. It will redeliver the messages. One quick failure
		// is no outage yet, so that request is repeated.
		isOutage := tries.failures >= outageAfter || time.Since(began) >= l.config.RequestTimeout/2
		if ctx.Err() != nil && isOutage && l.isAnswered() {
			return
		}
	}
}

// untilRenewal returns the time until the next renewal. It shortens the last interval before l.ends, so that
// renew notices the end of the lease in time.
func (l *lease) untilRenewal() time.Duration {
	interval := l.broker.Term() / 3
	if left := time.Until(l.ends); left >= time.Second {
		return min(interval, left)
	}
	return interval
}

// collect records answers until the deadline, or until all messages are answered, or the run's last
// receive has ended. Once all messages of one group are answered, it waits at most for [Config.Linger].
// collect does not return at each answer, because a broker may charge for each request.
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
				lingered = time.After(l.config.Linger)
			}
		case <-l.receiving:
			l.receiving = nil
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

// renew renews the leases. That includes those of settled messages, whose acknowledgement may be failing.
func (l *lease) renew(ctx context.Context) (failed error) {
	for m, err := range l.request(ctx, l.broker.Renew, func(m *receipt) bool { return !m.lost }) {
		if l.broker.IsLost(err) {
			l.lose(ctx, m, err)
		} else {
			failed = cmp.Or(failed, err)
		}
	}
	return failed
}

// lose notes that the broker may give m to another consumer. If the sink has not answered m yet, lose also revokes
// all deliveries of the lease that have not started.
func (l *lease) lose(ctx context.Context, m *receipt, cause error) {
	if !m.lost {
		l.broker.WarnOfLoss(ctx, cause)
	}
	m.lost = true
	if m.state == unanswered {
		l.revoke()
	}
}

// finish acknowledges the settled messages, and releases the returned ones whose whole group is answered.
func (l *lease) finish(ctx context.Context) error {
	err := l.drop(ctx, l.request(ctx, l.broker.Acknowledge, func(m *receipt) bool { return m.state == settled }))
	// During a shutdown, releases wait until this run has no open receive. Such a receive would take a released
	// message again, which counts against the broker's limit of deliveries.
	if ctx.Err() != nil && l.receiving != nil {
		return err
	}
	released := l.request(ctx, l.broker.Release, func(m *receipt) bool { return m.state == returned && l.isGroupAnswered(m.group) })
	return cmp.Or(err, l.drop(ctx, released))
}

// drop takes the results of an acknowledgement or a release, and removes the successful messages from the lease. It
// also removes a lost message whose request has failed, because the broker redelivers it. The other messages stay
// for a retry, and drop returns one of their errors.
func (l *lease) drop(ctx context.Context, results map[*receipt]error) (failed error) {
	for m, err := range results {
		if l.broker.IsLost(err) {
			l.lose(ctx, m, err)
		} else if err != nil && !m.lost {
			failed = err
			continue
		}
		l.held = slices.DeleteFunc(l.held, func(other *receipt) bool { return other == m })
		l.config.Room.Release(1)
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
	// Even if two requests time out, there must be time for a renewal before the lease expires.
	timeout := min(l.broker.Term()/4, l.config.RequestTimeout)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer cancel()
	results := make(map[*receipt]error, len(chosen))
	for i, err := range send(ctx, handles) {
		results[chosen[i]] = err
	}
	return results
}
