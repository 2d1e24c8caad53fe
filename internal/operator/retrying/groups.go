package retrying

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

const (
	// maxExamined is the number of delayed messages that one call of [Store.Survey] groups, for all
	// consumers together. It groups as many ready ones. A consumer's part of that number is its share.
	maxExamined = 10_000

	// minShare is the number of messages that a survey groups for each consumer, however many consumers there are.
	minShare = 500

	// MaxListed is the number of messages that a group lists.
	MaxListed = 50

	// MaxBehind is the number at which the count of [Message.Behind] stops.
	MaxBehind = 1000

	// queryCanceled is the SQLSTATE of a statement that has exceeded statement_timeout.
	queryCanceled = "57014"
)

// ErrGaveUp is returned by [Store.Survey] when [Filter.Timeout] has passed.
var ErrGaveUp = errors.New("the search took too long")

// Filter selects messages. The zero value matches all.
type Filter struct {
	// Consumer is a consumer's name.
	Consumer string

	// Search is a literal text that one of a message's errors contains, in upper or lower case.
	Search string

	// Timeout bounds the time of a survey. Zero means no limit.
	Timeout time.Duration
}

// Survey is the state of the waiting messages at one time.
type Survey struct {
	// At is the database's time.
	At time.Time

	// Consumers counts all stored messages of the matching consumers, whatever their errors are.
	Consumers []inboxstore.ConsumerStatus

	// CountsPartial reports that the counts of Consumers are lower bounds.
	CountsPartial bool

	// Groups has the largest group first.
	Groups []Group

	// Partial reports that some messages were not examined, so that groups may be missing.
	Partial bool
}

// Group is the messages that agree in consumer, type and the cause of their last failure. A message
// belongs to no group if it is parked as a dead letter, waits behind an earlier message of its key, or
// waits for a circuit breaker.
type Group struct {
	// ID is a hash of these properties, as 12 hexadecimal digits.
	ID string

	// Consumer is "" if it is not registered.
	Consumer   string
	ConsumerID int32

	// Pattern is the start of the error, with * for ids and numbers, as in a group of dead letters. It is ""
	// for delayed messages without an error.
	Type, Pattern string

	// Count counts all messages of the group. Delayed counts those that are neither ready nor taken again.
	Count, Delayed int64

	// Partial reports that the figures describe only a part of the group.
	Partial bool

	// Oldest is the earliest first failure. Next is the earliest attempt of a delayed message, or zero.
	Oldest, Next time.Time

	// listed holds the ids of the messages that run first.
	listed []pgtype.UUID
}

// Survey groups the messages that match f. Without a search its cost is bounded for any backlog.
// A search reads until it has enough matches. The error wraps [ErrGaveUp] if that takes too long.
func (s Store) Survey(ctx context.Context, db inboxstore.DB, f Filter) (*Survey, error) {
	var survey Survey
	err := CheckSearch(f.Search)
	if err == nil {
		options := pgx.TxOptions{IsoLevel: pgx.RepeatableRead, AccessMode: pgx.ReadOnly}
		err = pgx.BeginTxFunc(ctx, db, options, func(tx pgx.Tx) error { return s.survey(ctx, tx, f, &survey) })
	}
	if f.Timeout > 0 && ctx.Err() == nil && sqlstate.Is(err, queryCanceled) {
		err = ErrGaveUp
	}
	if err != nil {
		return nil, fmt.Errorf("group waiting messages: %w", err)
	}
	return &survey, nil
}

func (s Store) survey(ctx context.Context, tx pgx.Tx, f Filter, survey *Survey) error {
	deadline := time.Now().Add(f.Timeout)
	status, err := s.inbox.Status(ctx, tx)
	if err != nil {
		return err
	}
	survey.CountsPartial = status.AtLeast
	survey.Consumers = slices.DeleteFunc(status.Consumers, func(c inboxstore.ConsumerStatus) bool {
		return f.Consumer != "" && c.Consumer != f.Consumer
	})
	// Small consumers come first, and leave the rest of their share to the large ones.
	bySize := slices.SortedFunc(slices.Values(survey.Consumers), func(a, b inboxstore.ConsumerStatus) int {
		return cmp.Compare(size(&a), size(&b))
	})
	left := int64(maxExamined)
	for i := range bySize {
		var timeout time.Duration
		if f.Timeout > 0 {
			timeout = max(time.Until(deadline), time.Millisecond)
		}
		// configure gives the next statement the time that is left. It returns the start of tx, so At is the
		// same in each round.
		survey.At, err = s.configure(ctx, tx, timeout)
		if err != nil {
			return err
		}
		share := max(left/int64(len(bySize)-i), minShare)
		if err := s.addGroups(ctx, tx, survey, &bySize[i], f.Search, share); err != nil {
			return err
		}
		left -= min(size(&bySize[i]), share)
	}
	slices.SortFunc(survey.Groups, func(a, b Group) int { return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.ID, b.ID)) })
	return nil
}

// size returns the share that lets a survey examine all messages of a consumer. The share applies twice: once
// to the delayed and taken messages, and once to the ready ones.
func size(c *inboxstore.ConsumerStatus) int64 { return max(c.Delayed+c.Taken, c.Ready) }

// addGroups adds the groups of one consumer to the survey. It examines one message more than the share, to
// learn whether the share was enough.
func (s Store) addGroups(ctx context.Context, tx pgx.Tx, survey *Survey, c *inboxstore.ConsumerStatus, search string, share int64) error {
	groups, err := pgscan.All(ctx, tx, decodeGroup, s.sql("groups"), c.ConsumerID, SearchPattern(search), share+1, MaxListed)
	if err != nil {
		return err
	}
	// The query always adds one row without an id, which counts all examined messages.
	examined := groups[slices.IndexFunc(groups, func(g Group) bool { return g.ID == "" })]
	partial := max(examined.Delayed, examined.Count-examined.Delayed) > share
	survey.Partial = survey.Partial || partial
	for _, g := range groups {
		if g.ID != "" {
			g.Consumer, g.ConsumerID, g.Partial = c.Consumer, c.ConsumerID, partial
			survey.Groups = append(survey.Groups, g)
		}
	}
	return nil
}

func decodeGroup(row pgx.CollectableRow) (g Group, err error) {
	var oldest, next pgtype.Timestamptz
	err = row.Scan(&g.ID, &g.Type, &g.Pattern, &g.Count, &g.Delayed, pgscan.Time(&oldest), pgscan.Time(&next), &g.listed)
	g.Oldest, g.Next = msgrow.UTC(oldest), msgrow.UTC(next)
	return g, err
}

// Group returns the group with an id, or nil.
func (s *Survey) Group(id string) *Group {
	i := slices.IndexFunc(s.Groups, func(g Group) bool { return g.ID == id })
	if i < 0 {
		return nil
	}
	return &s.Groups[i]
}

// Message is one message of a group.
type Message struct {
	// ID is the UUID of its record if the message has no id.
	ID       string
	Key      []byte
	State    inboxstore.State
	Attempts int

	// Error is the outermost error of its last attempt.
	Error string

	// Since is its first failure, and ReadyAt the time of its next attempt.
	Since, ReadyAt time.Time

	// Behind counts the later messages of its key that wait for it, up to [MaxBehind].
	Behind int64
}

// Messages returns the messages of a group that run first, at most limit and [MaxListed].
// It omits those that have left the inbox since the survey.
func (s Store) Messages(ctx context.Context, q pgscan.Querier, g *Group, limit int) ([]Message, error) {
	messages, err := pgscan.All(ctx, q, func(row pgx.CollectableRow) (m Message, err error) {
		var since, ready pgtype.Timestamptz
		err = row.Scan(&m.ID, pgscan.Bytes(&m.Key), &m.Attempts, &m.Error, &m.State, pgscan.Time(&since), pgscan.Time(&ready), &m.Behind)
		m.Since, m.ReadyAt = msgrow.UTC(since), msgrow.UTC(ready)
		return m, err
	}, s.sql("messages"), g.ConsumerID, g.listed[:min(len(g.listed), limit)], MaxBehind)
	if err != nil {
		return nil, fmt.Errorf("list the waiting messages of group %s: %w", g.ID, err)
	}
	return messages, nil
}
