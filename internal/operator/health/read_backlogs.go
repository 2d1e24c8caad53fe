package health

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/pgscan"
)

// This file reads the unfinished work: calls, dead letters, events and stored messages.
//
// A backlog can be huge, so counts stop at a limit. Such a count is a lower bound, and its part of the
// state is marked as truncated. The receiver, a [reading], is one call of [Store.Read]. For each kind of
// work, Read runs the count method and then the method below it, such as countCalls and then checkCalls.

func (r *reading) countCalls(ctx context.Context) error {
	var name string
	var id int32
	var unknown Count
	err := pgscan.Each(ctx, r.db, []any{&name, &id, &unknown.N, &unknown.AtLeast}, func() {
		r.consumer(NameOf(name, id)).UnknownCalls = unknown
		r.truncateIf(unknown.AtLeast, PartCalls)
	}, r.sql("calls"), min(r.limit, maxExamined))
	if err != nil {
		return fmt.Errorf("count calls with an unknown outcome: %w", err)
	}
	return nil
}

// checkCalls fails if countCalls has reached its limit without finding a call with an unknown outcome.
// Calls in progress count towards that limit, so unknown calls may lie beyond it. A count of 0 would raise
// no concern, whereas the error raises [Unreadable].
func (r *reading) checkCalls(context.Context) error {
	if !slices.Contains(r.state.Truncated, PartCalls) {
		return nil
	}
	for _, c := range r.consumers {
		if c.UnknownCalls.N > 0 {
			return nil
		}
	}
	return fmt.Errorf("count calls with an unknown outcome: more than %d calls are open", min(r.limit, maxExamined))
}

func (r *reading) countLetters(ctx context.Context) error {
	// Totals is cheap only when Semel's own index of dead letters is complete. Until then it would read
	// all open letters, so this query counts the newest ones instead, up to the limit.
	totals, err := pgscan.All(ctx, r.db, func(row pgx.CollectableRow) (t dlq.Total, err error) {
		err = row.Scan(&t.Consumer, &t.ConsumerID, &t.Reason, &t.Count)
		return t, err
	}, r.sql("unindexed_letters"), r.limit)
	if err != nil {
		return fmt.Errorf("count dead letters: %w", err)
	}
	// The query returns no row if the index is complete, or if no letter is open. Totals is cheap in both
	// cases.
	isIndexed := len(totals) == 0
	if isIndexed {
		totals, err = r.letters.Totals(ctx, r.db, dlq.Filter{State: dlq.Open})
	}
	var all int64
	for _, t := range totals {
		c := r.consumer(NameOf(t.Consumer, t.ConsumerID))
		c.Dead += t.Count
		if t.Reason == dlq.CallUnknown {
			c.DeadOfCalls += t.Count
		}
		all += t.Count
	}
	r.truncateIf(!isIndexed && all >= r.limit, PartLetters)
	return err
}

func (r *reading) readCauses(ctx context.Context) (err error) {
	r.state.Causes, err = r.letters.Groups(ctx, r.db, dlq.Filter{Limit: MaxCauses})
	return err
}

// countEvents counts and dates the unpublished events of each state. It reads only the table outbox, so
// the state has these counts even if readOutboxStatus then fails on a locked table of the relays.
func (r *reading) countEvents(ctx context.Context) error {
	o := &r.state.Outbox

	// The free events are those pending ones that wait behind no failing or quarantined event.
	byState := map[string]*Events{"pending": &o.Pending, "free": &o.Free, "waiting": &o.Failing, "quarantined": &o.Quarantined}
	var state string
	var e Events
	var oldest, since pgtype.Timestamptz
	targets := []any{&state, &e.Count.N, &e.Count.AtLeast, pgscan.Time(&oldest), pgscan.Time(&since), &e.Error}
	err := pgscan.Each(ctx, r.db, targets, func() {
		e.Oldest, e.Since = msgrow.UTC(oldest), msgrow.UTC(since)
		*byState[state] = e
		r.truncateIf(e.Count.AtLeast, PartEvents)
	}, r.sql("events"), min(r.limit, maxExamined))
	if err != nil {
		return fmt.Errorf("count unpublished events: %w", err)
	}
	// Failing and quarantined events share one limit. If one state uses it up, the query may return no row
	// for the other. So both counts are lower bounds if either is.
	hasMoreFailed := o.Failing.Count.AtLeast || o.Quarantined.Count.AtLeast
	o.Failing.Count.AtLeast, o.Quarantined.Count.AtLeast = hasMoreFailed, hasMoreFailed
	return nil
}

// readOutboxStatus adds the relays, and replaces the counts of countEvents with the totals of
// [outboxstore.Store.StatusUpTo]. That counts up to r.limit, whereas countEvents stops at maxExamined, which is
// lower by default. Operators see the totals beside Status's counts for each aggregate type, so both must come
// from the same read.
func (r *reading) readOutboxStatus(ctx context.Context) error {
	status, err := r.outbox.StatusUpTo(ctx, r.db, r.limit)
	if err != nil {
		return err
	}
	o, total := &r.state.Outbox, status.Total()
	o.Status, o.Relays = status, len(status.Relays)
	hasMoreFailed := total.Waiting+total.Quarantined >= r.limit
	o.Pending.Count = Count{N: total.Pending, AtLeast: total.Pending >= r.limit}
	o.Failing.Count = Count{N: total.Waiting, AtLeast: hasMoreFailed}
	o.Quarantined.Count = Count{N: total.Quarantined, AtLeast: hasMoreFailed}
	// A mark that countEvents has set belongs to the replaced counts.
	r.state.Truncated = slices.DeleteFunc(r.state.Truncated, func(p Part) bool { return p == PartEvents })
	r.truncateIf(status.AtLeast, PartEvents)
	return nil
}

func (r *reading) countMessages(ctx context.Context) error {
	status, err := r.inbox.StatusUpTo(ctx, r.db, r.limit)
	if err != nil {
		return err
	}
	for _, stored := range status.Consumers {
		c := r.consumer(NameOf(stored.Consumer, stored.ConsumerID))
		c.Stored, c.StoredAtLeast = stored, stored.Total() >= r.limit
		c.Scheduled = Count{N: stored.Scheduled, AtLeast: stored.Scheduled >= min(r.limit, control.MaxScheduled)}
	}
	r.truncateIf(status.AtLeast, PartMessages)
	return nil
}

// explainMessages finds why stored messages wait: for a breaker (see [AccountBacklog]), for a retry, or behind an
// earlier message of their key.
func (r *reading) explainMessages(ctx context.Context) (err error) {
	for _, c := range r.consumers {
		if c.Stored.Total() == 0 {
			continue
		}
		if err := r.readAccountBacklogs(ctx, c); err != nil {
			return fmt.Errorf("find the messages of %.64q that wait for a breaker: %w", c.Name, err)
		}
		if err := r.readFailures(ctx, c); err != nil {
			return fmt.Errorf("find the failing messages of %.64q: %w", c.Name, err)
		}
		if c.Stored.Behind == 0 && !c.StoredAtLeast { // no message waits for another
			continue
		}
		c.Blocked, err = r.blocked.List(ctx, r.db, c.Stored.ConsumerID)
		if err != nil {
			return fmt.Errorf("list the blocked keys of %.64q: %w", c.Name, err)
		}
	}
	return nil
}

func (r *reading) readFailures(ctx context.Context, c *Consumer) error {
	f := &c.Failures
	var since, repeatedSince, last, postponedSince pgtype.Timestamptz
	targets := []any{
		&f.Messages.N, &f.Messages.AtLeast, &f.Once, &f.Attempts, pgscan.Time(&since), pgscan.Time(&repeatedSince),
		pgscan.Time(&last), pgscan.Time(&postponedSince), &f.Message, &f.Error,
	}
	err := pgscan.Into(ctx, r.db, targets, r.sql("failures"), c.Stored.ConsumerID, repeatedAttempts, min(r.limit, maxScanned), repeatedAfter.Microseconds())
	f.Since, f.RepeatedSince, f.PostponedSince = msgrow.UTC(since), msgrow.UTC(repeatedSince), msgrow.UTC(postponedSince)
	f.Last = msgrow.UTC(last)
	// Fewer than panicsAtLeast panics raise no concern of their own. The query for panics also needs the
	// tables of activity, which hold the time of the consumer's last success.
	if err != nil || f.Messages.N < panicsAtLeast || r.state.CountErr(PartActivity) != nil {
		return err
	}
	return pgscan.Into(ctx, r.db, []any{&f.Panics, &f.PanicError}, r.sql("panics"), c.Stored.ConsumerID, c.Name, min(r.limit, maxScanned))
}
