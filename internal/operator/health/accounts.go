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

// An application often has one breaker
// for each account at a provider, so this file presents each [AccountBacklog] to operators as an account.

const (
	// listedOutages is the highest number of outages that [history.Store.Pauses] returns.
	listedOutages = 1000

	// maxNamedBacklogs is the number of backlogs that a text for operators lists by name. It only
	// counts the rest, as in `"a", "b", "c" and 2 more`.
	maxNamedBacklogs = 3

	// maxBehind is the number at which [Waiter.Behind] stops counting.
	maxBehind = 1000
)

// Account is a backlog with the reason for its wait.
type Account struct {
	AccountBacklog
	Consumer string

	// State is "down" while the account's breaker is open. Otherwise it is "limited": the messages wait for a
	// rate limit, for the limit MaxConcurrent, or for a free worker while the backlog catches up. It is "unknown"
	// instead of "limited" if the consumer is paused or not running, or if not all open outages were read.
	State string

	// Outage is the oldest open outage of an account that is down, and otherwise nil.
	Outage *history.Pause
}

// Accounts returns the backlogs of all consumers: those that are down, and then those with the longest wait.
func (s *State) Accounts() []Account {
	var down, others []Account
	for _, c := range s.Consumers {
		outages := c.openBreakers()
		for _, b := range c.AccountBacklogs.List {
			switch outage := outages[b.Breaker]; {
			case outage != nil:
				down = append(down, Account{b, c.Name, "down", outage})
			case c.Running && c.Halt() == "" && s.Knows(PartActivity) && !s.OutagesCut:
				others = append(others, Account{b, c.Name, "limited", nil})
			default:
				others = append(others, Account{b, c.Name, "unknown", nil})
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

// splitBacklogs divides the consumer's backlogs into those whose breaker is open, and the rest.
func (c *Consumer) splitBacklogs() (down, rest AccountBacklogs) {
	open := c.openBreakers()
	rest.HasMore = c.AccountBacklogs.HasMore
	for _, b := range c.AccountBacklogs.List {
		if open[b.Breaker] != nil {
			down.List = append(down.List, b)
		} else {
			rest.List = append(rest.List, b)
		}
	}
	return down, rest
}

// Named returns the first backlogs, which a text for operators lists by name.
func (bs *AccountBacklogs) Named() []AccountBacklog {
	return bs.List[:min(len(bs.List), maxNamedBacklogs)]
}

func (bs *AccountBacklogs) names() (s Sentence) {
	for i, b := range bs.Named() {
		if i > 0 {
			s = append(s, ", ")
		}
		s = append(s, Name(b.Breaker))
	}
	if more := len(bs.List) - len(bs.Named()); more > 0 {
		s = append(s, " and ", Count{N: int64(more), AtLeast: bs.HasMore}, " more")
	}
	return s
}

// Growth is the change of a backlog's size between two calls of [Store.Read]. It is unknown if Over is 0.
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

// CompareAccountBacklogs sets the growth of each backlog that both states have counted exactly.
func (s *State) CompareAccountBacklogs(earlier *State) {
	if !earlier.Knows(PartMessages) || !s.At.After(earlier.At) {
		return
	}
	for _, c := range s.Consumers {
		var before AccountBacklogs
		if i := slices.IndexFunc(earlier.Consumers, func(e *Consumer) bool { return e.Name == c.Name }); i >= 0 {
			before = earlier.Consumers[i].AccountBacklogs
		}
		sizes := make(map[string]Count, len(before.List))
		for _, b := range before.List {
			sizes[b.Breaker] = b.Messages
		}
		for i, b := range c.AccountBacklogs.List {
			size, listed := sizes[b.Breaker]
			// If the earlier list was complete and lacks this backlog, the backlog was empty at that time.
			if (listed || !before.HasMore) && !size.AtLeast && !b.Messages.AtLeast {
				c.AccountBacklogs.List[i].Growth = Growth{By: b.Messages.N - size.N, Over: s.At.Sub(earlier.At)}
			}
		}
	}
}

// Waiter is a message of a backlog that is the first of its key.
type Waiter struct {
	ID, Type string
	Key      []byte
	Since    time.Time

	// Behind counts the later messages of its key. They may belong to another account.
	Behind Count
}

// Waiters returns at most limit messages from the front of a backlog.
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
