package inbox

import (
	"context"
	"slices"
	"time"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/policy"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/inbox/internal/stored"
	"github.com/semel-go/semel/internal/provider/ratelimit"
)

// A message that a breaker or a rate limit holds waits in the inbox, in that breaker's line (ADR 32).
// This file joins the parts:
//
//  1. The policy plans a place in the line (internal/policy/line.go), and an attempt stores the message there.
//  2. Package lines decides when the line has a turn.
//  3. Before each poll, the worker takes the messages of those turns. They run as all stored messages do.
//
// The order of a key depends on none of this. Each claim looks for an earlier message of its key in a line.

func lineOf(b ratelimit.Breaker) string { return result.Printable(b.Name()) }

// hasLine reports whether b is no gate. Behind a gate all messages wait, so a line would help none.
func (in *Inbox) hasLine(b ratelimit.Breaker) bool {
	return !slices.ContainsFunc(in.cfg.Gates, func(gate *breaker.Breaker) bool { return gate == b })
}

// lineAccess returns whether the message may wait in a line.
func (t *task) lineAccess() policy.LineAccess {
	switch held := t.in.cfg.Held; {
	case t.caller != policy.Source, held == HeldInMemory:
		return policy.NoLines
	case held == HeldAuto && t.FollowsLine && t.Row == nil:
		return policy.NeedsSetting
	}
	return policy.MayJoin
}

// handlerContexts holds the contexts of a run's messages, which outlive the call of Deliver.
// They tell package httpbreaker how a message waits.
type handlerContexts struct {
	plain, mayJoin, inTurn context.Context //nolint:containedctx // Deliver's context ends too early
}

func (in *Inbox) newHandlerContexts(plain context.Context) handlerContexts {
	inTurn := ratelimit.WithLines(plain, in.hasLine)
	mayJoin := ratelimit.WithCrowds(inTurn, func(b ratelimit.Breaker) bool { return in.hasLine(b) && in.lines.IsCrowded(lineOf(b)) })
	return handlerContexts{plain: plain, mayJoin: mayJoin, inTurn: inTurn}
}

func (c *handlerContexts) of(t *task) context.Context {
	switch {
	case t.lineAccess() != policy.MayJoin:
		return c.plain
	case t.Row != nil && t.Row.InTurn:
		return c.inTurn
	}
	return c.mayJoin
}

// noteJoin tells the lines if the message has joined one.
func (t *task) noteJoin(outcome handler.Outcome) {
	in, place := t.in, t.Plan.Place
	switch {
	case place == nil || outcome != handler.Stored:
		return
	case place.Breaker == nil: // its predecessor may have left before it could see this row
		in.lines.NoteKey(stored.KeyHash(t.Message.Key).Int64)
	default:
		in.lines.Join(place.Line, place.Breaker, place.Hold)
		in.intake.monitor.Notice(place.Breaker)
	}
	signal(in.worker.rowReady)
}

// noteEnd tells the lines that the worker no longer holds a row.
func (w *worker) noteEnd(row *stored.Row) {
	if !row.Line.Valid {
		return
	}
	if row.Key.Valid {
		w.in.lines.NoteKey(row.Key.Int64)
	}
	if row.InTurn {
		w.in.lines.Done(row.Line.String)
	}
	signal(w.in.worker.rowReady)
}

// takeTurns leases at most n rows of the lines whose turn is due.
func (w *worker) takeTurns(ctx context.Context, n int) ([]*stored.Row, error) {
	in := w.in
	if err := w.lineSearch.step(ctx, in); err != nil {
		return nil, err
	}
	turns, keys := in.lines.Begin(n)
	if len(turns)+len(keys) == 0 {
		return nil, nil
	}
	rows, err := in.rows.TakeTurns(ctx, in.watched, w.owner, in.worker.terms, turns, keys, in.cfg.MaxInFlightBytes)
	if err == nil {
		in.lines.End(turns)
	}
	return rows, err
}

// lineSearch finds the lines that other processes have begun. The zero value is ready to use.
type lineSearch struct {
	from string
	next time.Time
}

func (s *lineSearch) step(ctx context.Context, in *Inbox) error {
	if time.Now().Before(s.next) {
		return nil
	}
	names, from, err := in.rows.Lines(ctx, in.watched, s.from)
	s.from, s.next = from, time.Now().Add(searchEvery)
	in.lines.Add(names...)
	return err
}
