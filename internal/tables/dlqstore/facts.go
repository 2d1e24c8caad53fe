package dlqstore

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/tables/letterindex"
)

// These bounds keep the answers quick for a group of any size.
const (
	examinedLetters = 1000   // the newest letters of a group that are examined
	parkedLetters   = 10_000 // the letters for which [Facts.Behind] counts the waiting messages
)

// MaxBehind is the number of waiting messages at which [Store.Behind] stops counting.
const MaxBehind = 100_000

// Minute is the number of open letters whose last failure was in one minute.
type Minute struct {
	At    time.Time
	Count int64
}

// Deaths counts the open letters of each group by the minute of their last
// failure. The result is keyed by [Group.ID]. Each list begins at since, has the
// oldest minute first, and omits minutes without letters. The error wraps
// [letterindex.ErrBadGroup] for a malformed id.
func (s Store) Deaths(ctx context.Context, q dlq.Querier, since time.Time, groups ...string) (map[string][]Minute, error) {
	ids, names := make([]int64, len(groups)), map[int64]string{}
	for i, group := range groups {
		id, err := letterindex.ParseGroup(group)
		if err != nil {
			return nil, fmt.Errorf("count dead letters: %w", err)
		}
		ids[i], names[id] = id, group
	}
	minutes := map[string][]Minute{}
	var id, count int64
	var at pgtype.Timestamptz
	err := pgscan.Each(ctx, q, []any{&id, pgscan.Time(&at), &count}, func() {
		minutes[names[id]] = append(minutes[names[id]], Minute{At: msgrow.UTC(at), Count: count})
	}, s.sql("deaths"), ids, since)
	if err != nil {
		return nil, fmt.Errorf("count dead letters: %w", err)
	}
	return minutes, nil
}

// Facts describes the letters of a group.
type Facts struct {
	// Examined is the number of letters that the following facts describe: the
	// newest, at most 1,000.
	Examined int64

	// Topics are their origins, sorted. Partitions and Keys count distinct values.
	Topics           []string
	Partitions, Keys int64

	// MinAttempts and MaxAttempts are the range of their failed attempts.
	MinAttempts, MaxAttempts int

	// SameError reports that their outermost errors are identical.
	SameError bool

	// Behind counts the messages that wait behind the group's letters, to keep the
	// order of their keys. The count stops at 10,000 letters or 100,000 messages.
	// BehindIsPartial then reports that it is a lower bound.
	Behind          int64
	BehindIsPartial bool
}

// Facts returns the common properties of a group's letters. They are zero for a
// group without letters. The error wraps [letterindex.ErrBadGroup] for a malformed id.
func (s Store) Facts(ctx context.Context, q dlq.Querier, group string) (Facts, error) {
	f, err := s.facts(ctx, q, group)
	if err != nil {
		return Facts{}, fmt.Errorf("describe a group: %w", err)
	}
	return f, nil
}

func (s Store) facts(ctx context.Context, q dlq.Querier, group string) (f Facts, err error) {
	if _, err := letterindex.ParseGroup(group); err != nil {
		return f, err
	}
	// A parked message stays in the inbox and blocks its key until its dead letter is replayed or
	// discarded. Without any, no message waits behind a letter, so that count is skipped.
	var anyParked bool
	if err := pgscan.Into(ctx, q, []any{&anyParked}, s.sql("any_parked")); err != nil {
		return f, err
	}
	filter := dlq.Filter{Group: group, Limit: examinedLetters}
	if anyParked {
		filter.Limit = parkedLetters + 1 // the extra id reveals that the group has more letters
	}
	ids, err := s.IDs(ctx, q, filter)
	if err != nil {
		return f, err
	}
	targets := []any{&f.Examined, &f.Topics, &f.Partitions, &f.Keys, &f.MinAttempts, &f.MaxAttempts, &f.SameError}
	if err := pgscan.Into(ctx, q, targets, s.sql("facts"), ids[:min(len(ids), examinedLetters)]); err != nil || !anyParked {
		return f, err
	}
	behind, err := s.Behind(ctx, q, ids...)
	for _, n := range behind {
		f.Behind += n
	}
	f.BehindIsPartial = len(ids) > parkedLetters || f.Behind >= MaxBehind
	return f, err
}

// Behind returns the number of messages that wait behind each letter, to keep the
// order of its key. It omits zeros, and stops counting at [MaxBehind] messages in all.
func (s Store) Behind(ctx context.Context, q dlq.Querier, ids ...int64) (map[int64]int64, error) {
	behind := map[int64]int64{}
	var id, n int64
	if err := pgscan.Each(ctx, q, []any{&id, &n}, func() { behind[id] = n }, s.sql("behind"), ids, MaxBehind); err != nil {
		return nil, fmt.Errorf("count the messages behind dead letters: %w", err)
	}
	return behind, nil
}
