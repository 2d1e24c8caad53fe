package calls

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/jitter"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/tables/callstore"
)

// This file ends a [try], which is one invocation of [Ledger.Do]. A try holds a lease on the
// call's row, which keeps other workers from making the same call. Writing the outcome releases that
// lease. If t.held is still set afterwards, [Ledger.releaseIfHeld] releases it.

// settle commits the outcome of a try and returns the results of Do.
func (l *Ledger) settle(ctx context.Context, t *try) ([]byte, error) {
	e := t.outcome.withLastError(t.lastError)
	if e.recorded { // the result was read from the row, so there is nothing to write
		return e.result, nil
	}
	if e.keepLease {
		// An earlier request may still be running at the provider. The lease prevents further repeats
		// until it expires, so releaseIfHeld must leave it: see [Ledger.clarify].
		t.held = false
		return nil, e.err
	}
	l.trace(ctx, BeforeResult, t.call)
	defer l.trace(ctx, AfterResult, t.call)
	if e.state == callstore.Done {
		return l.done(ctx, t)
	}
	s := t.row()
	s.state = e.state
	reason := cmp.Or(e.reason, e.err)
	// If the outcome only makes the message wait, and has no reason of its own, there is no error of the
	// provider to record. e.reason cannot show that, because withLastError may have filled it.
	if handler.IsInFlight(e.err) && t.outcome.reason == nil {
		reason = nil
	}
	t.held = false
	ours, err := l.releaseWithRetries(ctx, t, s, reason)
	isLeftOut := errors.Is(e.err, errNotNeeded)
	switch {
	case err != nil && (e.state == callstore.Unknown || isLeftOut):
		// e.err would end the message, although the row does not say why. With err, the message is
		// retried, and its next attempt decides again.
		return nil, err
	case err != nil:
		l.cfg.Logger.WarnContext(ctx, "could not record the outcome of an external call: it becomes unknown when its lease expires", slog.String("step", t.call.Step),
			slog.String("consumer", t.call.Consumer), slog.String("message_id", t.call.MessageID.String()), slog.Any("error", err))
	case !ours && (e.state == callstore.Failed || e.state == callstore.Unknown || isLeftOut):
		// The lease was lost, so this final outcome was not written. The message waits, and reads the row
		// again.
		return nil, handler.InFlight(fmt.Errorf("%s: lease expired: %w", t.call.name(), ErrInProgress))
	}
	return nil, e.err
}

// releaseIfHeld releases the lease after a panic or an early error.
func (l *Ledger) releaseIfHeld(ctx context.Context, t *try) {
	if t.held {
		_, _ = l.releaseWithRetries(ctx, t, t.row(), nil) // on failure the lease expires
	}
}

// releaseWithRetries is [Ledger.release]. If s says that the call has had no effect, it retries for [Config.Grace],
// because the row would otherwise keep its intent, and the outcome would be unknown.
func (l *Ledger) releaseWithRetries(ctx context.Context, t *try, s rowState, cause error) (ours bool, err error) {
	if s.state != callstore.Ready && s.state != callstore.Failed {
		return l.release(ctx, t, s, cause)
	}
	err = l.retryForGrace(func(bool) error {
		ours, err = l.release(ctx, t, s, cause)
		return err
	})
	return ours, err
}

// retryForGrace calls write until it succeeds, or [Config.Grace] has passed. If isLast is set, no retry follows.
func (l *Ledger) retryForGrace(write func(isLast bool) error) error {
	delays := jitter.New(50*time.Millisecond, time.Second)
	for began := time.Now(); ; {
		err := write(time.Since(began) > l.cfg.Grace)
		if err == nil || time.Since(began) > l.cfg.Grace {
			return err
		}
		time.Sleep(delays.NextBackOff())
	}
}

// done stores the result of a call that the provider has performed.
func (l *Ledger) done(ctx context.Context, t *try) ([]byte, error) {
	t.held = false // storing the result releases the lease; if that fails, the lease expires
	s, written, err := l.storeResult(ctx, t)
	switch {
	case err != nil:
		return nil, err
	case written && s.lost.Valid: // the result was too large, or could not be encoded
		_, err := s.decode(ctx, nil) // only builds the ErrNotKept that later tries get too, so it needs no codec
		l.cfg.Logger.ErrorContext(ctx, "external call succeeded, but its result could not be stored: supply it with semel calls resolve -done -result FILE, then replay", slog.String("step", t.call.Step),
			slog.String("consumer", t.call.Consumer), slog.String("message_id", t.call.MessageID.String()), slog.String("reason", s.lost.String))
		return nil, fmt.Errorf("%s: %w", t.call.name(), err)
	case written:
		return t.outcome.result, nil
	}
	return l.doneLate(ctx, t)
}

// storeResult encodes and writes the result. It retries for [Config.Grace],
// because the outcome of the call is unknown without this record.
func (l *Ledger) storeResult(ctx context.Context, t *try) (s stored, written bool, err error) {
	err = l.retryForGrace(func(isLast bool) error {
		s, err = l.encodeOrDrop(ctx, t, isLast)
		if err == nil {
			written, err = l.finish(ctx, t, s)
		}
		if err == nil && written {
			err = l.awaitStandby(context.WithoutCancel(ctx), t)
		}
		return err
	})
	return s, written, err
}

// encodeOrDrop returns the stored form of the result, and drops a result that the codec cannot encode.
// If the codec is only unavailable, it returns the error instead, unless last says that no retry follows.
func (l *Ledger) encodeOrDrop(ctx context.Context, t *try, last bool) (stored, error) {
	bounded, cancel := l.bounded(ctx)
	defer cancel()
	s, err := l.encode(bounded, t.outcome.result)
	if err != nil && (last || !msgrow.IsAway(err)) {
		return stored{lost: errorText(err)}, nil
	}
	return s, err
}

// doneLate handles a successful call whose result was not written, because another worker or an operator
// has changed the row meanwhile. If the row says Done, its result applies, so all tries return the same
// one.
func (l *Ledger) doneLate(ctx context.Context, t *try) ([]byte, error) {
	if err := l.confirm(ctx, t); err != nil {
		return nil, err
	}
	bounded, cancel := l.bounded(ctx)
	defer cancel()
	s, state, err := l.load(bounded, l.pool, t)
	if err != nil {
		return nil, err
	}
	if s.found && state == callstore.Done {
		if err := l.awaitStandby(ctx, t); err != nil {
			return nil, err
		}
		result, err := s.decode(ctx, l.cfg.Codec)
		if err != nil {
			return nil, fmt.Errorf("result of %s: %w", t.call.name(), err)
		}
		return result, nil
	}
	l.cfg.Logger.ErrorContext(ctx, "call succeeded after it was recorded as not done: possible duplicate effect", slog.String("step", t.call.Step),
		slog.String("consumer", t.call.Consumer), slog.String("message_id", t.call.MessageID.String()), slog.Int("generation", t.call.Generation))
	return nil, handler.InFlight(errors.Join(fmt.Errorf("%s succeeded after it was recorded as not done", t.call.name()), ErrInProgress))
}
