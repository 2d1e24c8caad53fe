package outboxstore

import (
	"context"
	"fmt"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/pgscan"
)

// maxCounted limits the events that one statement counts, so that a large backlog does not make it slow.
const maxCounted = 1_000_000

// Status is a snapshot of an outbox.
type Status struct {
	// Kinds lists the aggregate types with events still to be published, sorted
	// by name.
	Kinds []KindStatus

	// AtLeast reports that the counts are lower bounds. Counting stops at a
	// million pending events, and at a million that are waiting or quarantined.
	AtLeast bool

	// Relays lists the live relays in the order of their shards.
	Relays []RelayStatus

	// UnownedShards is how many of the 256 shards no relay owns. Their events
	// wait.
	UnownedShards int

	// Rows is the database's last estimate of all events, including published
	// ones, or -1 without an estimate. Bytes is the disk size of the table and
	// its indexes.
	Rows, Bytes int64
}

// KindStatus counts the events of an aggregate type that are still to be
// published. [StatePending], [StateWaiting] and [StateQuarantined] explain the
// three states.
type KindStatus struct {
	AggregateType                 string
	Pending, Waiting, Quarantined int64

	// Oldest is the age of the oldest pending or waiting event, by the
	// database's clock. It is 0 if there is none.
	Oldest time.Duration
}

// RelayStatus is a relay that is alive.
type RelayStatus struct {
	ID        string // identifies this run of the relay
	Name      string
	StartedAt time.Time
	Shards    int // the number of shards that the relay owns
}

// Total sums the counts of all aggregate types. Oldest is their maximum.
func (s *Status) Total() KindStatus {
	var total KindStatus
	for _, k := range s.Kinds {
		total.Pending += k.Pending
		total.Waiting += k.Waiting
		total.Quarantined += k.Quarantined
		total.Oldest = max(total.Oldest, k.Oldest)
	}
	return total
}

// Status reports the backlog and the live relays. It reads no published events,
// so their number does not affect its cost.
func (s Store) Status(ctx context.Context, q Querier) (*Status, error) {
	return s.StatusUpTo(ctx, q, maxCounted)
}

// StatusUpTo is [Store.Status], but stops counting at limit events. That bounds its work.
func (s Store) StatusUpTo(ctx context.Context, q Querier, limit int64) (*Status, error) {
	st, err := s.status(ctx, q, limit)
	if err != nil {
		return nil, fmt.Errorf("read the outbox status: %w", err)
	}
	return st, nil
}

// Count returns the exact number of events, including published and discarded ones.
// It reads the whole table; [Status.Rows] is a cheap estimate.
func (s Store) Count(ctx context.Context, q Querier) (n int64, err error) {
	n, err = pgscan.One(ctx, q, pgx.RowTo[int64], s.sql("count"))
	if err != nil {
		return 0, fmt.Errorf("count the events of the outbox: %w", err)
	}
	return n, nil
}

func (s Store) status(ctx context.Context, q Querier, limit int64) (*Status, error) {
	var st Status
	var k KindStatus
	var seconds float64
	addKind := func() {
		k.Oldest = time.Duration(seconds * float64(time.Second))
		st.Kinds = append(st.Kinds, k)
	}
	targets := []any{&k.AggregateType, &k.Pending, &k.Waiting, &k.Quarantined, &seconds}
	err := pgscan.Each(ctx, q, targets, addKind, s.sql("kinds"), limit)
	if err != nil {
		return nil, err
	}
	total := st.Total()
	st.AtLeast = total.Pending >= limit || total.Waiting+total.Quarantined >= limit

	st.Relays, err = pgscan.All(ctx, q, decodeRelayStatus, s.sql("relays"))
	if err != nil {
		return nil, err
	}
	st.UnownedShards, err = pgscan.One(ctx, q, pgx.RowTo[int], s.sql("unowned"))
	if err != nil {
		return nil, err
	}
	if err := pgscan.Into(ctx, q, []any{&st.Rows, &st.Bytes}, s.sql("size"), s.schema); err != nil {
		return nil, err
	}
	return &st, nil
}

// decodeRelayStatus reads a row of queries/relays.sql.
func decodeRelayStatus(row pgx.CollectableRow) (RelayStatus, error) {
	var r RelayStatus
	var id uuid.UUID
	var started pgtype.Timestamptz
	err := row.Scan(&id, &r.Name, pgscan.Time(&started), &r.Shards)
	r.ID, r.StartedAt = id.String(), msgrow.UTC(started)
	return r, err
}
