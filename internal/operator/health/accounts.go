package health

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/operator/history"
	"github.com/semel-go/semel/internal/postgres/pgscan"
)

// A [Line] is the stored messages that wait for one circuit breaker. An application often has one breaker
// for each account at a provider, so this file presents each line to operators as an account.

const (
	// listedOutages is the highest number of outages that [history.Store.Pauses] returns.
	listedOutages = 1000

	// maxNamedLines is the number of lines that a text for operators lists by name. It only counts the rest,
	// as in `"a", "b", "c" and 2 more`.
	maxNamedLines = 3

	// maxBehind is the number at which [Waiter.Behind] stops counting.
	maxBehind = 1000
)

// Account is a line with the reason for its wait.
type Account struct {
	Line
	Consumer string

	// State is "down" while the account's breaker is open. Otherwise it is "limited": the messages wait for a
	// rate limit, for the limit MaxConcurrent, or for a free worker while the line catches up. It is "unknown"
	// instead of "limited" if the consumer is paused or not running, or if not all open outages were read.
	State string

	// Outage is the oldest open outage of an account that is down, and otherwise nil.
	Outage *history.Pause
}

// Accounts returns the lines of all consumers: those that are down, and then those with the longest wait.
func (s *State) Accounts() []Account {
	var down, others []Account
	for _, c := range s.Consumers {
		outages := c.openBreakers()
		for _, l := range c.Lines.List {
			switch outage := outages[l.Breaker]; {
			case outage != nil:
				down = append(down, Account{l, c.Name, "down", outage})
			case c.Running && c.Halt() == "" && s.Knows(PartActivity) && !s.OutagesCut:
				others = append(others, Account{l, c.Name, "limited", nil})
			default:
				others = append(others, Account{l, c.Name, "unknown", nil})
			}
		}
	}
	for _, accounts := range [][]Account{down, others} {
		slices.SortStableFunc(accounts, func(a, b Account) int { return a.Since.Compare(b.Since) })
	}
	return append(down, others...)
}

// openBreakers returns the oldest open outage of each dependency, by the name of its breaker.
func (c *Consumer) openBreakers() map[string]*history.Pause {
	open := map[string]*history.Pause{}
	for i, p := range c.Outages {
		isOldest := open[p.Dependency] == nil || p.BeganAt.Before(open[p.Dependency].BeganAt)
		if p.Cause == history.PauseDependency && p.EndedAt.IsZero() && isOldest {
			open[p.Dependency] = &c.Outages[i]
		}
	}
	return open
}

// splitLines divides the consumer's lines into those whose breaker is open, and the rest.
func (c *Consumer) splitLines() (down, rest Lines) {
	open := c.openBreakers()
	rest.HasMore = c.Lines.HasMore
	for _, l := range c.Lines.List {
		if open[l.Breaker] != nil {
			down.List = append(down.List, l)
		} else {
			rest.List = append(rest.List, l)
		}
	}
	return down, rest
}

// Named returns the first lines, which a text for operators lists by name.
func (ls *Lines) Named() []Line { return ls.List[:min(len(ls.List), maxNamedLines)] }

func (ls *Lines) names() (s Sentence) {
	for i, l := range ls.Named() {
		if i > 0 {
			s = append(s, ", ")
		}
		s = append(s, Name(l.Breaker))
	}
	if more := len(ls.List) - len(ls.Named()); more > 0 {
		s = append(s, " and ", Count{N: int64(more), AtLeast: ls.HasMore}, " more")
	}
	return s
}

// Growth is the change of a line's size between two calls of [Store.Read]. It is unknown if Over is 0.
type Growth struct {
	By   int64
	Over time.Duration
}

// String returns a few words, such as "grew by 7 in 10 s".
func (g Growth) String() string {
	switch seconds := g.Over.Seconds(); {
	case g.Over == 0:
		return "unknown"
	case g.By > 0:
		return fmt.Sprintf("grew by %d in %.0f s", g.By, seconds)
	case g.By < 0:
		return fmt.Sprintf("shrank by %d in %.0f s", -g.By, seconds)
	default:
		return fmt.Sprintf("unchanged for %.0f s", seconds)
	}
}

// CompareLines sets the growth of each line that both states have counted exactly.
func (s *State) CompareLines(earlier *State) {
	if !earlier.Knows(PartMessages) || !s.At.After(earlier.At) {
		return
	}
	for _, c := range s.Consumers {
		var before Lines
		if i := slices.IndexFunc(earlier.Consumers, func(e *Consumer) bool { return e.Name == c.Name }); i >= 0 {
			before = earlier.Consumers[i].Lines
		}
		sizes := make(map[string]Count, len(before.List))
		for _, l := range before.List {
			sizes[l.Breaker] = l.Messages
		}
		for i, l := range c.Lines.List {
			size, listed := sizes[l.Breaker]
			// If the earlier list was complete and lacks this line, the line was empty at that time.
			if (listed || !before.HasMore) && !size.AtLeast && !l.Messages.AtLeast {
				c.Lines.List[i].Growth = Growth{By: l.Messages.N - size.N, Over: s.At.Sub(earlier.At)}
			}
		}
	}
}

// Waiter is a message of a line that is the first of its key.
type Waiter struct {
	ID, Type string
	Key      []byte
	Since    time.Time

	// Behind counts the later messages of its key. They may belong to another account.
	Behind Count
}

// Waiters returns at most limit messages from the front of a line.
func (s Store) Waiters(ctx context.Context, db DB, consumer, breaker string, limit int) (waiters []Waiter, err error) {
	var w Waiter
	var since pgtype.Timestamptz
	err = pgscan.Each(ctx, unprepared{db}, []any{&w.ID, &w.Type, pgscan.Bytes(&w.Key), pgscan.Time(&since), &w.Behind.N}, func() {
		w.Since, w.Behind.AtLeast = msgrow.UTC(since), w.Behind.N == maxBehind
		waiters = append(waiters, w)
	}, s.sql("waiters"), dedup.ConsumerID(consumer), breaker, limit, maxBehind)
	if err != nil {
		return nil, fmt.Errorf("list the messages that wait for %.64q: %w", breaker, err)
	}
	return waiters, nil
}
