package dlqstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/tables/letterindex"
)

// One bug can make thousands of dead letters, so operators see them in groups. The counts come from the
// index: tables that triggers derive from the letters. A death is a failure that makes or reopens a
// letter. A job is an operator's replay or discard of many letters: see package dlqjobs.

const (
	// fewDeaths is the number of deaths below which a rate is measured over at least a minute.
	// Otherwise one death a second ago would read as 60 a minute.
	fewDeaths = 10

	// shortestSpan is the least time over which any rate is measured.
	shortestSpan = 5 * time.Second

	// growsFor is how long a group counts as growing after its last new letter.
	growsFor = time.Minute

	// busyDelay is the delay of [Store.CatchUp] while another transaction writes the index.
	busyDelay = 50 * time.Millisecond
)

// Group is the open dead letters that agree in consumer, reason, type and error
// pattern. They probably have one cause. A group exists while it has open letters.
type Group struct {
	// ID is a hash of these four properties, as 12 hexadecimal digits. It is the
	// same in every process and database.
	ID string

	// Consumer is "" if it is not registered.
	Consumer   string
	ConsumerID int32
	Reason     dlq.Reason
	Type       string

	// Pattern is the start of the outermost error, with * for ids, numbers, times
	// and addresses. SQLSTATEs, HTTP statuses and names of columns stay. For a panic
	// it begins with the function, as in "panic in main.ship: ".
	Pattern string

	// Count is the exact number of letters that match the filter. The fields below
	// describe all letters of the group.
	Count int64

	// First is the earlier of the first failures of two letters: the oldest letter, and the
	// letter whose last failure is the earliest. These can be different letters, for example
	// after a failed replay. A job that replays or discards a part of the group does not
	// change First. Last is the latest failure of any letter.
	First, Last time.Time

	// Owner is the owner of the oldest letter, or "".
	Owner string

	// PerMinute is the rate of new letters. It counts those of the last 5 to 6 minutes, over
	// the time since the first of them. With fewer than 10 letters, that time counts as at
	// least a minute. PerMinute is 0 unless the group grows, which means that it has got a new
	// letter in the last minute. A failed replay adds no letter.
	PerMinute float64

	// SampleID is the letter that died last, and SampleErrors are its errors.
	SampleID     int64
	SampleErrors []string
}

// Groups is the result of [Store.Groups].
type Groups struct {
	// List has the growing groups first, and then the others. Each part is sorted by size.
	List []Group

	// Total and Letters count all matching groups and their letters, also those
	// beyond the limit.
	Total, Letters int64

	// Incomplete reports that old letters are missing from all counts. See [Store.CatchUp].
	Incomplete bool

	// At is the database's time of the counts.
	At time.Time
}

// Groups returns the groups of the open dead letters that match f, at most
// [dlq.Filter.Limit]. Its cost grows with the number of groups, not of letters.
// The index knows neither keys nor times, and the result has no pages, so it refuses a filter with those.
func (s Store) Groups(ctx context.Context, q dlq.Querier, f dlq.Filter) (Groups, error) {
	args, err := letterindex.Args(f.Consumer, string(f.State), string(f.Reason), f.Type, f.Owner, f.Unowned, f.Group)
	if err == nil && f.Limit < 0 {
		err = fmt.Errorf("limit %d must not be negative", f.Limit)
	}
	if err == nil && (f.Key != "" || !f.Since.IsZero() || !f.Until.IsZero() || f.Before != 0 || f.After != 0 || f.OldestFirst) {
		err = errors.New("the filter cannot have Key, Since, Until, Before, After or OldestFirst")
	}
	var all Groups
	var left int64
	if err == nil {
		left, all.At, err = s.index.Backlog(ctx, q)
	}
	if err == nil {
		all.Incomplete = left > 0
		args["limit"] = cmp.Or(f.Limit, letterindex.DefaultLimit)
		all.List, err = pgscan.All(ctx, q, all.decode, s.sql("groups"), args)
	}
	if err == nil {
		err = s.includeTaken(ctx, q, all.List)
	}
	if err == nil {
		err = s.measureGrowth(ctx, q, &all)
	}
	if err != nil {
		return Groups{}, fmt.Errorf("group dead letters: %w", err)
	}
	return all, nil
}

// decode reads one row of queries/groups.sql. Each row also has the totals, which it stores in all.
func (all *Groups) decode(row pgx.CollectableRow) (Group, error) {
	var (
		g                  Group
		id, recent         int64
		since, first, last pgtype.Timestamptz
	)
	err := row.Scan(&all.Total, &all.Letters, &id, &g.Consumer, &g.ConsumerID, &g.Reason, &g.Type, &g.Pattern,
		&g.Count, &recent, pgscan.Time(&since), pgscan.Time(&first), pgscan.Time(&last), &g.Owner, &g.SampleID, &g.SampleErrors)
	g.ID, g.First, g.Last = letterindex.FormatGroup(id), msgrow.UTC(first), msgrow.UTC(last)
	g.PerMinute = perMinute(recent, all.At.Sub(since.Time))
	return g, err
}

// measureGrowth corrects the rates and the order of the groups. Both come from the index, which
// knows only the last failure of a letter, and so mistakes a failed replay for a new letter.
func (s Store) measureGrowth(ctx context.Context, q dlq.Querier, all *Groups) error {
	var ids []int64
	byID := map[int64]*Group{}
	for i, g := range all.List {
		if id, err := letterindex.ParseGroup(g.ID); err == nil && g.PerMinute > 0 {
			ids, byID[id] = append(ids, id), &all.List[i]
		}
	}
	if len(ids) == 0 {
		return nil
	}
	var id, added int64
	var first, last pgtype.Timestamptz
	err := pgscan.Each(ctx, q, []any{&id, &added, pgscan.Time(&first), pgscan.Time(&last)}, func() {
		switch {
		case added == 0 || all.At.Sub(last.Time) >= growsFor:
			byID[id].PerMinute = 0
		// The query examines only the group's newest letters. If all of them are recent, there may be more,
		// so the rate from the index stays.
		case added < examinedLetters:
			byID[id].PerMinute = perMinute(added, all.At.Sub(first.Time))
		}
	}, s.sql("added"), ids, examinedLetters)
	slices.SortFunc(all.List, growingThenLarge)
	return err
}

// growingThenLarge sorts the growing groups before the others, and each part by falling size.
func growingThenLarge(a, b Group) int {
	if (a.PerMinute > 0) != (b.PerMinute > 0) {
		return cmp.Compare(b.PerMinute, a.PerMinute)
	}
	return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.ID, b.ID))
}

// perMinute returns the rate of deaths that began span ago.
func perMinute(deaths int64, span time.Duration) float64 {
	if deaths < fewDeaths {
		span = max(span, time.Minute)
	}
	return float64(deaths) / max(span, shortestSpan).Minutes()
}

// includeTaken keeps [Group.First] from advancing when a job replays or discards a group's oldest letters.
// It moves First back to the first failure of each job's oldest letter. It ignores a job that was created
// before First, because that job belongs to an earlier incident.
func (s Store) includeTaken(ctx context.Context, q dlq.Querier, groups []Group) error {
	ids, byID := make([]string, len(groups)), make(map[string]*Group, len(groups))
	for i := range groups {
		ids[i], byID[groups[i].ID] = groups[i].ID, &groups[i]
	}
	var id string
	var created, failed pgtype.Timestamptz
	return pgscan.Each(ctx, q, []any{&id, pgscan.Time(&created), pgscan.Time(&failed)}, func() {
		g, first := byID[id], msgrow.UTC(failed)
		sameIncident := g.First.Before(created.Time)
		if sameIncident && !first.IsZero() && first.Before(g.First) {
			g.First = first
		}
	}, s.sql("taken"), ids)
}

// GroupOf returns the id of a letter's group, or "" if the letter is not open.
// The error wraps [dlq.ErrNotFound] for an unknown id.
func (s Store) GroupOf(ctx context.Context, q dlq.Querier, id int64) (string, error) {
	groups, err := pgscan.All(ctx, q, pgx.RowTo[*int64], s.sql("group_of"), id)
	if err == nil && len(groups) == 0 {
		err = dlq.ErrNotFound
	}
	switch {
	case err != nil:
		return "", fmt.Errorf("find the group of dead letter %d: %w", id, err)
	case groups[0] == nil:
		return "", nil
	}
	return letterindex.FormatGroup(*groups[0]), nil
}

// CatchUp adds old letters to the index of groups. Consumers, the console and the
// command semel call it, so an application need not.
//
// The index lacks the letters that were stored before a migration created it. Until
// they are added, [Groups.Incomplete] is set, and lists and counts are exact but
// slow.
//
// It blocks no writer, may run in several processes, and continues after an
// interruption. The operator role may call it. q must be a pool or a connection.
// Progress, if set, receives an upper bound of the remaining letters before each step.
func (s Store) CatchUp(ctx context.Context, q dlq.Querier, progress func(left int64)) error {
	for {
		left, _, err := s.index.Backlog(ctx, q)
		if err == nil && left == 0 {
			return nil
		}
		var indexed bool
		if err == nil {
			if progress != nil {
				progress(left)
			}
			err = pgscan.Into(ctx, q, []any{&indexed}, s.sql("catch_up"))
		}
		if err != nil && !sqlstate.IsCollision(err) { // a serialization failure or a deadlock is retried
			return fmt.Errorf("index old dead letters: %w", err)
		}
		if !indexed {
			select {
			case <-time.After(busyDelay):
			case <-ctx.Done(): // the next statement reports it
			}
		}
	}
}
