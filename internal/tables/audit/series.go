package audit

import (
	"cmp"
	"context"
	"slices"
	"time"
)

const (
	// seriesGap is the longest time between two decisions of one [Series].
	seriesGap = 10 * time.Second

	// maxFolded bounds the decisions that one call of [Store.ListSeries] reads, and maxRead those of
	// one statement.
	maxFolded = 100_000
	maxRead   = 10_000
)

// Series is a run of adjacent decisions that differ only in their message. An action on many messages
// records a decision for each, so that each history has it. Lists show such a run as one row.
type Series struct {
	// Decision is the newest of the series.
	Decision

	// Count is the number of decisions. OldestID and Since describe the oldest of them.
	Count    int64
	OldestID int64
	Since    time.Time
}

// continuesWith reports whether d, the next older decision, belongs to the series.
func (s *Series) continuesWith(d *Decision) bool {
	isBulk := slices.Contains([]Action{Replay, Discard, Assign, RunNow}, d.Action)
	isEqual := d.Action == s.Action && d.By == s.By && d.Role == s.Role && d.ConsumerID == s.ConsumerID && d.Detail == s.Detail
	return isBulk && isEqual && s.Since.Sub(d.At) <= seriesGap
}

// ListSeries is [Store.List] with one element for each series, so f.Limit counts series. If older decisions
// may follow, next is the [Filter.Before] of their page, and otherwise 0. A page ends after 100,000
// decisions, and its last series then continues on the next page.
func (s Store) ListSeries(ctx context.Context, q Querier, f Filter) (series []Series, next int64, err error) {
	limit := cmp.Or(f.Limit, defaultLimit)
	f.Limit = min(limit, maxRead-1) + 1
	for left := maxFolded; left > 0; f.Limit = min(4*f.Limit, maxRead, left) {
		decisions, err := s.List(ctx, q, f)
		if err != nil {
			return nil, 0, err
		}
		for i := range decisions {
			d := &decisions[i]
			if len(series) == 0 || !series[len(series)-1].continuesWith(d) {
				if len(series) == limit {
					return series, f.Before, nil
				}
				series = append(series, Series{Decision: *d})
			}
			last := &series[len(series)-1]
			last.Count++
			last.OldestID, last.Since, f.Before = d.ID, d.At, d.ID
		}
		if len(decisions) < f.Limit {
			return series, 0, nil
		}
		left -= len(decisions)
	}
	return series, f.Before, nil
}

// Singly returns each decision as a series of its own, for a list that folds nothing.
func Singly(decisions []Decision) []Series {
	series := make([]Series, len(decisions))
	for i, d := range decisions {
		series[i] = Series{Decision: d, Count: 1, OldestID: d.ID, Since: d.At}
	}
	return series
}
