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

// maxShownBacklogs bounds [AccountBacklogs.Oldest].
const maxShownBacklogs = 20

// AccountBacklog is the stored messages of a consumer that wait for one breaker, because it is open or
// its provider limits the rate. A backlog includes the later messages of the same keys.
type AccountBacklog struct {
	// Breaker is the breaker's name, often that of an account at a provider. It may be any text, also
	// empty.
	Breaker string

	Messages Count

	// Since is the start of the longest wait. It gets later as the oldest messages leave the backlog.
	Since time.Time

	// Growth is set by [State.CompareAccountBacklogs].
	Growth Growth

	// Sole is zero unless exactly one message of the backlog can run.
	Sole Sole
}

// IsInDoubt reports whether the backlog's [Sole] message may be the cause of its breaker's outage, which may
// be nil. Rejected credentials are never the fault of a message.
func (b AccountBacklog) IsInDoubt(outage *history.Pause) bool {
	return b.Sole.Seq != 0 && outage != nil && !IsRejection(outage.Error)
}

// Sole is the only runnable message of a backlog: all others wait behind its key. It makes every trial of
// an open breaker, so a provider that always fails this message looks like one that is unavailable.
type Sole struct {
	Seq int64
	ID  string
}

// AccountBacklogs holds the backlogs of a consumer.
type AccountBacklogs struct {
	// List has the longest wait first.
	List []AccountBacklog

	// HasMore is set if reading stopped at 10,000 backlogs.
	HasMore bool
}

// Oldest returns the backlogs that a table has room for.
func (bs *AccountBacklogs) Oldest() []AccountBacklog {
	return bs.List[:min(len(bs.List), maxShownBacklogs)]
}

// Count counts the backlogs.
func (bs *AccountBacklogs) Count() Count { return Count{N: int64(len(bs.List)), AtLeast: bs.HasMore} }

// Messages counts the messages of all backlogs.
func (bs *AccountBacklogs) Messages() Count {
	total := Count{AtLeast: bs.HasMore}
	for _, b := range bs.List {
		total.N += b.Messages.N
		total.AtLeast = total.AtLeast || b.Messages.AtLeast
	}
	return total
}

// Of returns the backlog in which messages wait for the end of an outage, or nil. Only the outage of a single
// dependency can have a backlog. The outage may be nil.
func (bs *AccountBacklogs) Of(outage *history.Pause) *AccountBacklog {
	if outage == nil || outage.Cause != history.PauseDependency {
		return nil
	}
	return bs.named(outage.Dependency)
}

func (bs *AccountBacklogs) named(breaker string) *AccountBacklog {
	i := slices.IndexFunc(bs.List, func(b AccountBacklog) bool { return b.Breaker == breaker })
	if i < 0 {
		return nil
	}
	return &bs.List[i]
}

func (r *reading) readAccountBacklogs(ctx context.Context, c *Consumer) error {
	var b AccountBacklog
	var since pgtype.Timestamptz
	targets := []any{&b.Breaker, &b.Messages.N, &b.Messages.AtLeast, pgscan.Time(&since), &c.AccountBacklogs.HasMore, &b.Sole.Seq, &b.Sole.ID}
	// The planner cannot see the statement's row limits. It overrates the cost, and would spend time on
	// JIT compilation. The other two settings make it prefer index scans, which can stop at those limits.
	// The statement's last two parameters are those limits: the number of messages, and the number of backlogs.
	options := pgx.TxOptions{BeginQuery: "BEGIN READ ONLY; SET LOCAL jit = off; SET LOCAL enable_seqscan = off; SET LOCAL enable_bitmapscan = off"}
	return pgx.BeginTxFunc(ctx, r.db, options, func(tx pgx.Tx) error {
		return pgscan.Each(ctx, tx, targets, func() {
			b.Since = msgrow.UTC(since)
			c.AccountBacklogs.List = append(c.AccountBacklogs.List, b)
		}, r.sql("account_backlogs"), pgx.QueryExecModeExec, c.Stored.ConsumerID, min(r.limit, maxExamined), min(r.limit, maxScanned))
	})
}

// accountBacklogs reports the messages that wait in backlogs to operators, as a [Concern] of the kind [Held].
// That concern needs a person if a backlog is overdue.
func (j *judge) accountBacklogs(c *Consumer) {
	advancedAt, resumedAt := c.pacedBacklogs(), c.resumedAt()

	// No backlog moves during a pause of the whole consumer, so the time starts again after it.
	isOverdue := func(b AccountBacklog) bool {
		since := latest(b.Since, resumedAt)
		return j.hasLasted(latest(since, advancedAt[b.Breaker]), heldAfter) || j.hasLasted(since, pacedAfter)
	}
	first := slices.IndexFunc(c.AccountBacklogs.List, isOverdue)
	lasts, rest := first >= 0, c.AccountBacklogs
	switch {
	case lasts:
		// The concern names its first backlog. Any older ones are advancing, and need no person.
		rest.List = rest.List[first:]
	case c.AccountBacklogs.Of(c.Outage()) != nil:
		// The concern of the consumer's outage already names the backlogs with an open breaker.
		_, rest = c.splitBacklogs()
	}
	if len(rest.List) > 0 {
		j.add(personIf(lasts), held(c, rest))
	}
}

// pacedBacklogs returns the time at which each long backlog has last advanced under its MaxRate, by
// its name.
func (c *Consumer) pacedBacklogs() map[string]time.Time {
	advancedAt := map[string]time.Time{}
	for _, a := range c.Alarms {
		if a.Kind == activity.Paced {
			advancedAt[a.Subject] = a.SeenAt
		}
	}
	return advancedAt
}

// sharedBreaker reports messages that wait, in a backlog or in memory, for the one breaker that all further
// accounts share when httpbreaker.Config.MaxBreakers is reached.
func (j *judge) sharedBreaker(c *Consumer) {
	if b := c.AccountBacklogs.named(request.SharedName); b != nil {
		j.add(NeedsPerson, shared(c, b.Messages, b.Since))
		return
	}
	inMemory := slices.IndexFunc(c.Alarms, func(a Alarm) bool { return a.Kind == activity.SharedBreaker && j.stands(&a) })
	if inMemory >= 0 {
		j.add(NeedsPerson, shared(c, Count{Unknown: true}, c.Alarms[inMemory].BeganAt))
	}
}

func held(c *Consumer, backlogs AccountBacklogs) Concern {
	oldest := backlogs.List[0]
	found := Concern{
		Kind: Held, Consumer: c.Name, Since: oldest.Since, Count: backlogs.Messages(), Unit: "waiting", AccountBacklogs: backlogs,
		Title: Sentence{c.quoted(), " has messages waiting for ", Name(oldest.Breaker)},
	}
	if n := backlogs.Count(); n.N > 1 {
		found.Title = Sentence{c.quoted(), " has messages waiting for ", n.Of("breaker")}
		found.Detail = Sentence{"the longest wait is for ", Name(oldest.Breaker)}
	}
	return c.nameSole(found, backlogs.List[:1]) // the longest wait decides whether this concern needs a person
}

// nameSole changes a concern so that it does not blame the provider alone, if one of the backlogs is in doubt:
// see [AccountBacklog.IsInDoubt]. It names the message of the first such backlog.
func (c *Consumer) nameSole(found Concern, backlogs []AccountBacklog) Concern {
	open := c.openBreakers()
	i := slices.IndexFunc(backlogs, func(b AccountBacklog) bool { return b.IsInDoubt(open[b.Breaker]) })
	if i < 0 {
		return found
	}
	b := &backlogs[i]
	doubt := b.Doubt()
	found.InDoubt, found.Error = b, open[b.Breaker].Error
	found.Title, found.Detail = Sentence{c.quoted(), " has messages waiting for ", found.AccountBacklogs.names()}, doubt.Detail
	found.situation, found.number = doubt.situation, doubt.number
	return found
}

// Doubt returns the detail and the advice for a backlog that is in doubt: see [AccountBacklog.IsInDoubt].
func (b AccountBacklog) Doubt() *Concern {
	return &Concern{Kind: Held, situation: soleMessage, number: b.Sole.Seq, Detail: Sentence{
		"only message ", MessageID(b.Sole.ID), " is available as the half-open probe of ", Name(b.Breaker), ", so either that message or the provider may be at fault",
	}}
}

func shared(c *Consumer, waiting Count, since time.Time) Concern {
	return Concern{
		Kind: SharedBreaker, Consumer: c.Name, Since: since, Count: waiting, Unit: "waiting", Growing: true,
		Title: Sentence{"accounts of ", c.quoted(), " are sharing one circuit breaker, and delaying each other"},
	}
}
