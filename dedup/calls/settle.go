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
)

// settle commits the outcome of a try and returns the results of Do.
func (l *Ledger) settle(ctx context.Context, t *try) ([]byte, error) {
	e := t.outcome.withLastError(t.lastError)
	if e.recorded {
		return e.result, nil
	}
	if e.keepLease {
		t.held = false
		return nil, e.err
	}
	l.trace(ctx, BeforeResult, t.call)
	defer l.trace(ctx, AfterResult, t.call)
	if e.state == Done {
		return l.done(ctx, t)
	}
	s := t.onRelease
	s.state = e.state
	reason := cmp.Or(e.reason, e.err)
	if handler.IsInFlight(e.err) && t.outcome.reason == nil { // the ledger's own wait, not an answer of the provider
		reason = nil
	}
	ours, err := l.release(ctx, t, s, reason)
	switch {
	case err != nil && e.state == Unknown:
		return nil, err // decided again by the next attempt
	case err != nil:
		l.cfg.Logger.WarnContext(ctx, "call outcome not recorded: it is unknown after the lease expires", slog.String("step", t.call.Step),
			slog.String("consumer", t.call.Consumer), slog.String("message_id", t.call.MessageID.String()), slog.Any("error", err))
	case !ours && (e.state == Failed || e.state == Unknown):
		return nil, handler.InFlight(fmt.Errorf("%s: lease expired: %w", t.call.name(), ErrInHand))
	}
	return nil, e.err
}

// done stores the result. The call is done whatever happens here.
func (l *Ledger) done(ctx context.Context, t *try) ([]byte, error) {
	t.held = false
	s, written, err := l.storeResult(ctx, t)
	switch {
	case err != nil:
		return nil, err
	case written && s.lost.Valid:
		_, err := s.decode(ctx, nil)
		l.cfg.Logger.ErrorContext(ctx, "call done, but its result was not kept", slog.String("step", t.call.Step),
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
	delays := jitter.New(50*time.Millisecond, time.Second)
	for began := time.Now(); ; {
		s, err = l.encodeOrDrop(ctx, t, time.Since(began) > l.cfg.Grace)
		if err == nil {
			written, err = l.finish(ctx, t, s)
		}
		if err == nil || time.Since(began) > l.cfg.Grace {
			return s, written, err
		}
		time.Sleep(delays.NextBackOff())
	}
}

// encodeOrDrop drops a result that the codec cannot encode. If the codec is
// unavailable and a retry will follow, it returns the error instead.
func (l *Ledger) encodeOrDrop(ctx context.Context, t *try, last bool) (stored, error) {
	bounded, cancel := l.bounded(ctx)
	defer cancel()
	s, err := l.encode(bounded, t.outcome.result)
	if err != nil && (last || !msgrow.IsAway(err)) {
		return stored{lost: errorText(err)}, nil
	}
	return s, err
}

// doneLate handles a successful call whose row has changed in the meantime.
func (l *Ledger) doneLate(ctx context.Context, t *try) ([]byte, error) {
	bounded, cancel := l.bounded(ctx)
	defer cancel()
	s, state, err := l.load(bounded, l.pool, t)
	if err != nil {
		return nil, err
	}
	if s.found && state == Done {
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
	return nil, handler.InFlight(errors.Join(fmt.Errorf("%s succeeded after it was recorded as not done", t.call.name()), ErrInHand))
}
