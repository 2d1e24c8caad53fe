package inbox

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/policy"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/inbox/internal/stored"
	"github.com/semel-go/semel/internal/provider/request"
)

// A message that a breaker or a rate limit holds waits in the inbox, in that breaker's line (ADR 32).
// In a turn, some messages of the line may run: to test the dependency, or because it accepts calls
// again. A stored message is called a row here. This file connects the parts:
//
//  1. The policy plans a place in the line (internal/policy/line.go), and an attempt stores the message there.
//  2. Package lines decides when the line has a turn.
//  3. Before each poll, the poller takes the messages of those turns. They run as all stored messages do.
//  4. While the line drains, new deliveries of its keys wait in memory instead of joining it, so that it
//     becomes empty (lines_drain.go).
//
// The order of a key depends on none of this. Each claim looks for an earlier message of its key in a line.

// lineOf returns the name of the line in which the message would wait for b. It warns if another breaker
// has the same name as b.
func (m *inflight) lineOf(ctx context.Context, b *breaker.Breaker) string {
	var current string
	if m.Row != nil {
		current = m.Row.Line.String
	}
	line, clashes := m.in.lines.Name(b, current)
	if clashes && m.in.logged.sameName.Due() {
		m.log().WarnContext(ctx, "two breakers have the same name, and share their metrics: add the host to the name",
			slog.String("dependency", result.Printable(b.Name())), slog.String("line", line))
	}
	return line
}

// hasLine reports whether messages can wait for b in a line. That is false only for a breaker in
// [Config.Gates]. A gate stops all messages, so storing one would let no other run.
func (in *Inbox) hasLine(b request.Breaker) bool {
	return !slices.ContainsFunc(in.cfg.Gates, func(gate *breaker.Breaker) bool { return gate == b })
}

// mayJoinLine reports whether the message waits in a line if a breaker holds it. Only the messages of a
// source or of the poller do.
func (m *inflight) mayJoinLine() bool {
	return m.caller == policy.Source && m.in.cfg.Held != HeldInMemory
}

// withLines marks the context of a run's handlers for package httpbreaker. A request that meets a rate limit
// can then fail at once instead of sleeping in its worker, because its message can wait in a line.
func (in *Inbox) withLines(ctx context.Context) context.Context {
	if in.cfg.Held == HeldInMemory {
		return ctx
	}
	return request.WithLines(ctx, in.hasLine)
}

// asSender returns the context of a message in a run. It tells the handler's outbound requests about the
// message's line, and whether a rate limit has refused the message before.
func (m *inflight) asSender(run context.Context) context.Context {
	s := &m.sender
	s.Context, s.WasRefused = run, m.Row != nil && m.Row.RefusedFor > 0

	// If messages wait in the line of an open breaker, only they should make its trials, because the inbox limits
	// how many workers they occupy. So a message that has Lines makes no trial while such a line exists. A row
	// whose turn has come must be able to make one, and therefore does not get Lines.
	if isInTurn := m.Row != nil && m.Row.InTurn; m.mayJoinLine() && !isInTurn {
		s.Lines = m.in.lines
	}
	if m.Row != nil && m.Row.Line.Valid && !s.WasRefused { // a rate limit is no outage
		s.HeldElsewhere = m.heldElsewhere
	}
	return s
}

// heldElsewhere tells the breaker b whether another process has already found its dependency unavailable.
// Each process has its own breakers, so only the row in a line shows that. One failure can then open b.
//
// It returns the time at which the row joined its line. It returns zero if the failure cannot confirm an
// outage. The breaker calls it through the message's context, a [request.Message].
func (m *inflight) heldElsewhere(b request.Breaker, failure error) (since time.Time) {
	line, joined := m.Row.Line.String, m.Row.TakenAt.Add(-m.Row.InLineFor)

	// A provider may store a 500, and repeat it for one call for ever. Suppose that this message is the only one
	// of its line that can run. Then no other message of the line can succeed and close the breaker. If this
	// failure opened the breaker again after each restart, the message would block its key for ever.
	//
	// Apart from that case, the failure counts only if the line is inherited: it has the name of b, but b has
	// held none of its messages, so the breaker of another process has.
	mayFailAlone := request.MayBeStoredReply(failure) && m.in.lines.IsLeftOver(line, joined)
	if mayFailAlone || !m.in.lines.IsInherited(line, b) {
		return time.Time{}
	}
	return joined
}

// tellLines updates this process's view of the lines after a message has ended. Two cases matter. The message
// may have joined a line. Or a source's delivery has ended without being stored, while some keys wait in lines.
// That can show that the consumer also has keys which no line affects. lines_drain.go uses that fact to limit
// how long deliveries wait in memory.
func (m *inflight) tellLines(outcome handler.Outcome) {
	switch {
	case outcome == handler.Stored && m.Plan.Place != nil:
		m.noteJoin(m.Plan.Place)
	case outcome != handler.Stored && m.run != nil && m.Row == nil && !m.in.heldKeys.IsEmpty():
		m.in.heldKeys.NoteHandled(m.keyHash())
	}
}

// noteJoin records that the message is now stored in a line, and wakes the poller to plan the line's turn.
func (m *inflight) noteJoin(place *result.Place) {
	in := m.in
	if len(m.Message.Key) > 0 {
		in.heldKeys.Add(m.keyHash(), place.Line)
	}
	if place.Breaker == nil {
		// The message waits only for an earlier one of its key. That one may have left before it could see this
		// row, so the next poll must look at the key.
		in.lines.NoteKey(m.keyHash())
	} else {
		in.lines.Join(place)
		in.intake.monitor.Notice(place.Breaker)
	}
	signal(in.poller.rowReady)
}

// noteTaken tells the lines that the poller holds a row.
func (p *poller) noteTaken(row *stored.Row) {
	keys := p.in.heldKeys
	if row.Key.Valid && row.Line.Valid {
		keys.Add(row.Key.Int64, row.Line.String)
	}
	if row.Key.Valid && !keys.IsEmpty() {
		keys.SetTaken(row.Key.Int64, true)
	}
}

// noteEnd tells the lines that the poller no longer holds a row. If the row was in a line, the next row of
// its key or its line may now run, so noteEnd wakes the poller.
func (p *poller) noteEnd(row *stored.Row) {
	if keys := p.in.heldKeys; row.Key.Valid && !keys.IsEmpty() {
		keys.SetTaken(row.Key.Int64, false)
	}
	if !row.Line.Valid {
		return
	}
	if row.Key.Valid {
		p.in.lines.NoteKey(row.Key.Int64)
	}
	if row.InTurn {
		p.in.lines.Done(row.Line.String)
	}
	signal(p.in.poller.rowReady)
}

// takeTurns leases at most n rows of the lines whose turn is due.
func (p *poller) takeTurns(ctx context.Context, n int) ([]*stored.Row, error) {
	in := p.in
	if err := p.lineSearch.step(ctx, in); err != nil {
		return nil, err
	}
	turns, keys := in.lines.Begin(n)
	if len(turns)+len(keys) == 0 {
		return nil, nil
	}
	rows, err := in.rows.TakeTurns(ctx, in.watched, p.owner, in.poller.terms, turns, keys, in.cfg.MaxInFlightBytes)
	if err == nil { // after an error, End is not needed: Begin has already planned each line's next turn
		in.lines.End(turns)
	}
	return rows, err
}

// lineSearch finds the lines that other processes have begun. The zero value is ready to use.
type lineSearch struct {
	from string    // from is the name at which the next step continues.
	next time.Time // next is the earliest time of that step.
}

// step reads some names of lines from the table, if that is due.
func (s *lineSearch) step(ctx context.Context, in *Inbox) error {
	if time.Now().Before(s.next) {
		return nil
	}
	names, from, err := in.rows.Lines(ctx, in.watched, s.from)
	s.from, s.next = from, time.Now().Add(searchEvery)
	in.lines.Add(names...)
	return err
}
