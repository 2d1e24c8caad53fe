package inboxstore

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/tables/blockedkeys"
)

const (
	// maxCounted bounds the index entries that a status counts.
	maxCounted = 1_000_000

	// maxScanned bounds the table rows that a status reads.
	maxScanned = 10_000
)

// Status is a snapshot of the inbox.
type Status struct {
	// Consumers lists the consumers with stored messages or timers, sorted by name.
	Consumers []ConsumerStatus

	// AtLeast reports that counting stopped at a million messages of one consumer.
	AtLeast bool
}

// ConsumerStatus counts the stored messages of a consumer.
type ConsumerStatus struct {
	Consumer   string // its name, "" where it is not registered
	ConsumerID int32

	// These count the messages in each [State]. Taken is counted among the 10,000 that are
	// due next.
	Ready, Delayed, Taken, Behind, Parked int64

	// OldestReady is the longest time that a message has been ready, at most 285 years. It
	// is near 0 while workers keep up.
	OldestReady time.Duration

	// Oldest is the longest time since a message was stored or its replay began. It
	// considers parked messages, the 10,000 ready longest, and the 10,000 due next.
	Oldest time.Duration

	// NextDue is when the next delayed message becomes ready, or zero. It ignores those that wait for a breaker.
	NextDue time.Time

	// Scheduled counts the timers that are not due yet, up to 100,000. They are no
	// backlog, and affect no other field. A due timer counts as ready.
	Scheduled int64
}

// Total returns the number of messages in all states except [StateScheduled].
func (c *ConsumerStatus) Total() int64 { return c.Ready + c.Delayed + c.Taken + c.Behind + c.Parked }

// Status counts the stored messages, by the database's clock. Its cost is bounded for
// any backlog.
func (s Store) Status(ctx context.Context, q Querier) (*Status, error) {
	return s.StatusUpTo(ctx, q, maxCounted)
}

// StatusUpTo is [Store.Status], but stops counting at limit messages of one consumer. That bounds its work.
func (s Store) StatusUpTo(ctx context.Context, q Querier, limit int64) (*Status, error) {
	st, err := s.status(ctx, q, limit)
	if err != nil {
		return nil, fmt.Errorf("read the inbox status: %w", err)
	}
	return st, nil
}

func (s Store) status(ctx context.Context, q Querier, limit int64) (*Status, error) {
	consumers, err := pgscan.All(ctx, q, func(row pgx.CollectableRow) (c ConsumerStatus, err error) {
		err = row.Scan(&c.ConsumerID, &c.Consumer)
		return c, err
	}, s.sql("waiting"))
	if err != nil {
		return nil, err
	}
	st := Status{Consumers: consumers}
	for i := range st.Consumers {
		full, err := s.count(ctx, q, &st.Consumers[i], limit)
		if err != nil {
			return nil, err
		}
		st.AtLeast = st.AtLeast || full
	}
	return &st, nil
}

// count fills in c and reports whether it stopped at its limit.
func (s Store) count(ctx context.Context, q Querier, c *ConsumerStatus, limit int64) (full bool, err error) {
	var stored, due int64
	var oldestReady, oldest float64
	var next pgtype.Timestamptz
	columns := []any{&stored, &c.Ready, &due, &c.Taken, &c.Parked, &oldestReady, &oldest, pgscan.Time(&next), &c.Scheduled}
	if err := pgscan.Into(ctx, q, columns, s.sql("status"), c.ConsumerID, limit, min(limit, maxScanned), min(limit, control.MaxScheduled)); err != nil {
		return false, err
	}

	// Despite its name, due counts the rows that become ready only in the future: the delayed and the taken ones.
	// A row that is not ready, due or parked waits behind an earlier message of its key. Each count stops at a
	// limit, so a difference could be negative.
	c.Delayed = max(due-c.Taken, 0)
	c.Behind = max(stored-c.Ready-due-c.Parked, 0)
	c.OldestReady, c.Oldest = seconds(oldestReady), seconds(oldest)
	c.NextDue = msgrow.UTC(next)
	return stored >= limit, nil
}

func seconds(n float64) time.Duration { return time.Duration(n * float64(time.Second)) }

// BlockedKeys returns the 20 blocked keys of a consumer that hold up the most messages, and
// the number of all blocked keys. Among equals, the oldest comes first. It examines at most
// 10,000 messages of each kind: ready, delayed and parked. If some wait for a breaker, it examines
// twice as many delayed ones. The result has no meaning for a
// consumer with inbox.BestEffort.
func (s Store) BlockedKeys(ctx context.Context, q Querier, consumer string) (worst []blockedkeys.Key, total int, err error) {
	found, err := s.blocked.List(ctx, q, dedup.ConsumerID(consumer))
	if err != nil {
		return nil, 0, fmt.Errorf("list the blocked keys of consumer %.64q: %w", consumer, err)
	}
	return found.Worst, found.Total, nil
}
