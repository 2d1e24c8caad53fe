package outbox

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/evidence"
	"github.com/semel-go/semel/internal/jitter"
	"github.com/semel-go/semel/internal/msgrow"
)

// publish makes one attempt and sorts its results.
func (r *relayRun) publish(l *lane, batch []*event) {
	done, ok := r.allow(l)
	if !ok {
		r.mu.Lock()
		defer r.mu.Unlock()
		for _, e := range batch {
			r.passOver(l, e)
		}
		r.rest(l)
		return
	}
	ctx, cancel := context.WithTimeoutCause(r.work, r.cfg.AttemptTimeout, errAttemptTimeout)
	defer cancel()
	valid, errs := r.validate(ctx, batch)
	msgs := make([]*handler.Message, 0, len(batch))
	for i, e := range batch {
		if valid[i] {
			msgs = append(msgs, e.msg)
		}
	}
	var answers []error
	if len(msgs) > 0 {
		answers = r.publisher.Publish(ctx, msgs)
	}
	for i := range batch {
		switch {
		case !valid[i]:
		case len(answers) == 0:
			errs[i] = errNoAnswer
		default:
			errs[i], answers = answers[0], answers[1:]
		}
	}
	if r.sort(l, batch, errs, done) > 0 {
		r.resetBreaker(l)
	}
}

// allow asks the lane's breaker. A searching lane sets its own pace and passes an open breaker.
func (r *relayRun) allow(l *lane) (done func(bool), ok bool) {
	r.mu.Lock()
	b, searching := l.breaker, l.searching
	r.mu.Unlock()
	done, err := b.Allow()
	if err != nil {
		return func(bool) {}, searching
	}
	return done, true
}

// resetBreaker ends an outage that a confirmation outside a trial has disproved.
func (r *relayRun) resetBreaker(l *lane) {
	r.mu.Lock()
	reset := l.searching && !l.blame.inOutage() && l.breaker.State() != breaker.Closed
	if reset {
		l.breaker = r.newBreaker(l.kind)
	}
	r.mu.Unlock()
	if reset {
		r.breakerChanged(l.kind, breaker.Open, breaker.Closed)
	}
}

var (
	errAttemptTimeout = errors.New("attempt timeout")
	errNoAnswer       = errors.New("the publisher gave no answer for this message")

	// errHeldBack is the answer for an event behind one that failed.
	errHeldBack = errors.New("an earlier event of its aggregate failed")
)

// validate decodes what is encoded, in at most half of the attempt's time, and
// asks the user's validator. What follows a refused event of its aggregate is held
// back.
func (r *relayRun) validate(ctx context.Context, batch []*event) (valid []bool, errs []error) {
	ctx, cancel := context.WithTimeout(ctx, r.cfg.AttemptTimeout/2)
	defer cancel()
	valid, errs = make([]bool, len(batch)), make([]error, len(batch))
	refused := make(map[aggregate]bool)
	for i, e := range batch {
		if refused[e.aggregate] {
			errs[i] = errHeldBack
			continue
		}
		errs[i] = r.decode(ctx, e)
		if errs[i] == nil && r.cfg.Validate != nil {
			errs[i] = r.cfg.Validate(e.msg)
		}
		if valid[i] = errs[i] == nil; !valid[i] {
			refused[e.aggregate] = true
		}
	}
	return valid, errs
}

// sort decides on the results of an attempt, and tells done whether the broker was available.
func (r *relayRun) sort(l *lane, batch []*event, errs []error, done func(bool)) (published int) {
	unavailable := false
	defer func() { done(published > 0 || !unavailable) }() // without mu: it may log
	r.mu.Lock()
	defer r.mu.Unlock()
	published = r.confirm(l, batch, errs)
	failed := make(map[aggregate]bool) // in this batch
	var last error
	unread := false
	for i, e := range batch {
		var outage error
		switch err := errs[i]; {
		case err == nil:
			continue
		case failed[e.aggregate] || errors.Is(err, errHeldBack):
			r.passBehind(l, e)
		case isUndecoded(err) && msgrow.IsAway(err):
			if !r.withhold(l, e, err) {
				r.passOver(l, e)
				unread = true
			}
		case !isOutage(err) || !evidence.IsOutage(err):
			outage = r.judge(l, e, err, published)
		case published > 0:
			r.suspend(e, l.pause.NextBackOff())
		default:
			outage, l.searching = err, false
			r.passOver(l, e)
		}
		if outage != nil {
			last, unavailable = outage, unavailable || isOutage(outage)
		}
		failed[e.aggregate] = true
	}
	if len(failed) > 0 {
		r.sift(l, time.Now())
	}
	if last != nil && (published == 0 || !l.searching) {
		r.away(l, last)
	}
	if unread {
		r.rest(l)
	}
	if len(r.results) > 0 {
		poked(r.toNote)
	}
	return published
}

// confirm records the confirmed events of an attempt, and counts them. It is called
// with mu held.
func (r *relayRun) confirm(l *lane, batch []*event, errs []error) (published int) {
	r.results = slices.Grow(r.results, len(batch))
	for i, e := range batch {
		if errs[i] == nil {
			published++
			l.blame.confirm(r.historyOf(e), e.ticket)
			r.results = append(r.results, result{event: e})
		}
	}
	if published > 0 {
		l.permanents, l.failures, l.undecoded, l.searched = 0, 0, 0, 0
		l.pause.Reset()
	}
	return published
}

// spendAttempt records a failed attempt of an event that has been failing for age.
// It is called with mu held.
func (r *relayRun) spendAttempt(l *lane, e *event, h *history, err error, age time.Duration) {
	if !r.failedBefore(e) {
		l.failures++
	}
	permanent := handler.IsPermanent(err)
	if permanent {
		l.permanents++
	}
	attempts := 1
	if b := r.blocked[e.aggregate]; b != nil {
		attempts = b.attempts + 1
	}
	delay := jitter.Draw(r.cfg.RetryDelay, r.cfg.RetryMaxDelay, attempts)
	if asked, ok := handler.RetryDelay(err); ok {
		// Retry-After is capped so that it cannot cause quarantine.
		delay = max(delay, min(asked, r.cfg.MaxAge/4))
	}
	h.suspect = false
	r.block(e, &block{unsaved: true, attempts: attempts, history: h})
	r.results = append(r.results, result{event: e, err: err, permanent: permanent, delay: delay, age: age})
}

// passBehind drops an event behind one that failed: its aggregate is blocked,
// or its lane is to be read again. It is called with mu held.
func (r *relayRun) passBehind(l *lane, e *event) {
	if r.blocked[e.aggregate] != nil {
		r.drop(e)
		return
	}
	r.passOver(l, e)
}

func (r *relayRun) block(e *event, b *block) {
	b.lo, b.seq, b.id = e.lo, e.seq, e.id
	r.blocked[e.aggregate] = b
}

// suspend holds an aggregate back whose part of the broker is away. It is called
// with mu held.
func (r *relayRun) suspend(e *event, pause time.Duration) {
	r.drop(e)
	due := time.Now().Add(pause)
	switch b := r.blocked[e.aggregate]; {
	case !e.retry:
		r.block(e, &block{passing: true, due: due})
	case b != nil: // its row holds the aggregate as before
		b.due = due
	}
}

// away slows a lane down whose broker seems unavailable. No attempt is spent.
// It is called with mu held.
func (r *relayRun) away(l *lane, err error) {
	r.counters.outages.Add(1)
	now := time.Now()
	if !l.waits(now) && !now.Before(l.trialAt) && l.breaker.State() == breaker.Closed {
		r.cfg.Logger.Warn("relay could not publish: the events wait, no attempt is spent",
			slog.String("relay", r.cfg.Name), slog.String("aggregate_type", l.kind), slog.Any("error", err))
	}
	if l.searching && l.searched < searchStep {
		l.trialAt = now.Add(l.pause.NextBackOff())
		return
	}
	l.searched = 0
	r.rest(l)
}

// rest keeps a lane from publishing for a while. It is called with mu held.
func (r *relayRun) rest(l *lane) {
	l.until = time.Now().Add(l.pause.NextBackOff())
	r.dropQueue(l)
	poked(r.poke)
}

// breakerChanged tells people, once for each outage.
func (r *relayRun) breakerChanged(kind string, from, to breaker.State) {
	attrs := []any{slog.String("relay", r.cfg.Name), slog.String("aggregate_type", kind)}
	switch {
	case from == breaker.Closed:
		r.cfg.Logger.Error("relay cannot publish: the broker is left alone but for single trials, the events wait, no attempt is spent", attrs...)
	case to == breaker.Closed:
		r.cfg.Logger.Info("relay publishes again", attrs...)
	}
}

// isOutage reports an answer that claims an outage: the broker is unavailable, or
// did not answer in time.
func isOutage(err error) bool {
	return !handler.IsPermanent(err) && !isUndecoded(err) && (handler.IsUnavailable(err) ||
		errors.Is(err, context.DeadlineExceeded) || errors.Is(err, errAttemptTimeout) || errors.Is(err, context.Canceled))
}

// describe is the text of a publisher's error as it is stored.
func describe(err error) string {
	const limit = 4096
	text := fmt.Sprint(err)
	if len(text) > limit {
		text = text[:limit]
	}
	return text
}
