package health

import (
	"context"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/operator/history"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/provider/request"
	"github.com/semel-go/semel/internal/tables/activity"
)

// maxShownLines bounds [Lines.Oldest].
const maxShownLines = 20

// Line is the stored messages of a consumer that wait for one breaker, because it is open or
// its provider limits the rate. A line includes the later messages of the same keys.
type Line struct {
	// Breaker is the breaker's name, often that of an account at a provider. It may be any text, also
	// empty.
	Breaker string

	Messages Count

	// Since is the start of the longest wait. It gets later as the oldest messages leave the line.
	Since time.Time

	// Growth is set by [State.CompareLines].
	Growth Growth

	// Sole is zero unless exactly one message of the line can run.
	Sole Sole
}

// IsInDoubt reports whether the line's [Sole] message may be the cause of its breaker's outage, which may
// be nil. Rejected credentials are never the fault of a message.
func (l Line) IsInDoubt(outage *history.Pause) bool {
	return l.Sole.Seq != 0 && outage != nil && !IsRejection(outage.Error)
}

// Sole is the only runnable message of a line: all others wait behind its key. It makes every trial of
// an open breaker, so a provider that always fails this message looks like one that is unavailable.
type Sole struct {
	Seq int64
	ID  string
}

// Lines holds the lines of a consumer.
type Lines struct {
	// List has the longest wait first.
	List []Line

	// HasMore is set if reading stopped at 10,000 lines.
	HasMore bool
}

// Oldest returns the lines that a table has room for.
func (ls *Lines) Oldest() []Line { return ls.List[:min(len(ls.List), maxShownLines)] }

// Count counts the lines.
func (ls *Lines) Count() Count { return Count{N: int64(len(ls.List)), AtLeast: ls.HasMore} }

// Messages counts the messages of all lines.
func (ls *Lines) Messages() Count {
	total := Count{AtLeast: ls.HasMore}
	for _, l := range ls.List {
		total.N += l.Messages.N
		total.AtLeast = total.AtLeast || l.Messages.AtLeast
	}
	return total
}

// Of returns the line in which messages wait for the end of an outage, or nil. Only the outage of a single
// dependency can have a line. The outage may be nil.
func (ls *Lines) Of(outage *history.Pause) *Line {
	if outage == nil || outage.Cause != history.PauseDependency {
		return nil
	}
	return ls.named(outage.Dependency)
}

func (ls *Lines) named(breaker string) *Line {
	i := slices.IndexFunc(ls.List, func(l Line) bool { return l.Breaker == breaker })
	if i < 0 {
		return nil
	}
	return &ls.List[i]
}

func (r *reading) readLines(ctx context.Context, c *Consumer) error {
	var l Line
	var since pgtype.Timestamptz
	targets := []any{&l.Breaker, &l.Messages.N, &l.Messages.AtLeast, pgscan.Time(&since), &c.Lines.HasMore, &l.Sole.Seq, &l.Sole.ID}
	// The planner cannot see the statement's row limits. It overrates the cost, and would spend time on
	// JIT compilation. The other two settings make it prefer index scans, which can stop at those limits.
	// The statement's last two parameters are those limits: the number of messages, and the number of lines.
	options := pgx.TxOptions{BeginQuery: "BEGIN READ ONLY; SET LOCAL jit = off; SET LOCAL enable_seqscan = off; SET LOCAL enable_bitmapscan = off"}
	return pgx.BeginTxFunc(ctx, r.db, options, func(tx pgx.Tx) error {
		return pgscan.Each(ctx, tx, targets, func() {
			l.Since = msgrow.UTC(since)
			c.Lines.List = append(c.Lines.List, l)
		}, r.sql("lines"), pgx.QueryExecModeExec, c.Stored.ConsumerID, min(r.limit, maxExamined), min(r.limit, maxScanned))
	})
}

// lines reports the messages that wait in lines to operators, as a [Concern] of the kind [Held]. That concern
// needs a person if a line is overdue.
func (j *judge) lines(c *Consumer) {
	advancedAt, resumedAt := c.pacedLines(), c.resumedAt()

	// No line moves during a pause of the whole consumer, so the time starts again after it.
	isOverdue := func(l Line) bool {
		since := latest(l.Since, resumedAt)
		return j.hasLasted(latest(since, advancedAt[l.Breaker]), heldAfter) || j.hasLasted(since, pacedAfter)
	}
	first := slices.IndexFunc(c.Lines.List, isOverdue)
	lasts, rest := first >= 0, c.Lines
	switch {
	case lasts:
		// The concern names its first line. Any older ones are advancing, and need no person.
		rest.List = rest.List[first:]
	case c.Lines.Of(c.Outage()) != nil:
		// The concern of the consumer's outage already names the lines with an open breaker.
		_, rest = c.splitLines()
	}
	if len(rest.List) > 0 {
		j.add(personIf(lasts), held(c, rest))
	}
}

// pacedLines returns the time at which each long line has last advanced under its MaxRate, by its name.
func (c *Consumer) pacedLines() map[string]time.Time {
	advancedAt := map[string]time.Time{}
	for _, a := range c.Alarms {
		if a.Kind == activity.Paced {
			advancedAt[a.Subject] = a.SeenAt
		}
	}
	return advancedAt
}

// sharedBreaker reports messages that wait, in a line or in memory, for the one breaker that all further
// accounts share when httpbreaker.Config.MaxBreakers is reached.
func (j *judge) sharedBreaker(c *Consumer) {
	if l := c.Lines.named(request.SharedName); l != nil {
		j.add(NeedsPerson, shared(c, l.Messages, l.Since))
		return
	}
	inMemory := slices.IndexFunc(c.Alarms, func(a Alarm) bool { return a.Kind == activity.SharedBreaker && j.stands(&a) })
	if inMemory >= 0 {
		j.add(NeedsPerson, shared(c, Count{Unknown: true}, c.Alarms[inMemory].BeganAt))
	}
}

func held(c *Consumer, lines Lines) Concern {
	oldest := lines.List[0]
	found := Concern{
		Kind: Held, Consumer: c.Name, Since: oldest.Since, Count: lines.Messages(), Unit: "waiting", Lines: lines,
		Title: Sentence{c.quoted(), " has messages waiting for ", Name(oldest.Breaker)},
	}
	if n := lines.Count(); n.N > 1 {
		found.Title = Sentence{c.quoted(), " has messages waiting for ", n.Of("breaker")}
		found.Detail = Sentence{"the longest wait is for ", Name(oldest.Breaker)}
	}
	return c.nameSole(found, lines.List[:1]) // the longest wait decides whether this concern needs a person
}

// nameSole changes a concern so that it does not blame the provider alone, if one of lines is in doubt:
// see [Line.IsInDoubt]. It names the message of the first such line.
func (c *Consumer) nameSole(found Concern, lines []Line) Concern {
	open := c.openBreakers()
	i := slices.IndexFunc(lines, func(l Line) bool { return l.IsInDoubt(open[l.Breaker]) })
	if i < 0 {
		return found
	}
	l := &lines[i]
	doubt := l.Doubt()
	found.InDoubt, found.Error = l, open[l.Breaker].Error
	found.Title, found.Detail = Sentence{c.quoted(), " has messages waiting for ", found.Lines.names()}, doubt.Detail
	found.situation, found.number = doubt.situation, doubt.number
	return found
}

// Doubt returns the detail and the advice for a line that is in doubt: see [Line.IsInDoubt].
func (l Line) Doubt() *Concern {
	return &Concern{Kind: Held, situation: soleMessage, number: l.Sole.Seq, Detail: Sentence{
		"only message ", MessageID(l.Sole.ID), " is available as the half-open probe of ", Name(l.Breaker), ", so either that message or the provider may be at fault",
	}}
}

func shared(c *Consumer, waiting Count, since time.Time) Concern {
	return Concern{
		Kind: SharedBreaker, Consumer: c.Name, Since: since, Count: waiting, Unit: "waiting", Growing: true,
		Title: Sentence{"accounts of ", c.quoted(), " are sharing one circuit breaker, and delaying each other"},
	}
}
