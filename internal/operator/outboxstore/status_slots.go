package outboxstore

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/commitlog"
	"github.com/semel-go/semel/internal/postgres/pgscan"
)

// SlotStatus describes a logical replication slot that may read the outbox.
type SlotStatus struct {
	Name      string
	Active    bool // a reader is connected
	Temporary bool // the slot ends with its connection

	// WALStatus is PostgreSQL's wal_status. It is "reserved" within max_wal_size,
	// and "extended" beyond it. The next checkpoint may invalidate an
	// "unreserved" slot. A "lost" slot can never be read again.
	WALStatus string

	// LagBytes is the amount of WAL after the confirmed position.
	LagBytes int64

	// Lag is the age of the oldest pending event that the slot may not have
	// confirmed, among the newest million. It is 0 without such an event, and
	// negative if the role may not read the outbox. Lag is an estimate: PostgreSQL notes
	// only about every 15 seconds which transactions a slot has passed, and a long
	// writing transaction increases the estimate.
	Lag time.Duration

	// HeldBytes is the amount of WAL that the server keeps for the slot.
	HeldBytes int64

	// SafeBytes is the amount of further WAL after which the slot exceeds
	// max_slot_wal_keep_size. It is -1 if the server has no such limit.
	SafeBytes int64
}

// Slots lists the logical replication slots that may read the outbox, sorted by
// name. It needs no special privilege.
//
// PostgreSQL does not record the publication that a slot reads. So if any
// publication includes the outbox, Slots lists all logical slots of the database.
// It omits only slots that are named after a publication without the outbox.
//
// There is one exception. The relays that read PostgreSQL's write-ahead log share a publication of
// their own. If no other publication includes the outbox, Slots lists only the slots of those relays.
func (s Store) Slots(ctx context.Context, q Querier) ([]SlotStatus, error) {
	slots, err := s.slots(ctx, q)
	if err != nil {
		return nil, fmt.Errorf("list the replication slots of the outbox: %w", err)
	}
	return slots, nil
}

func (s Store) slots(ctx context.Context, q Querier) ([]SlotStatus, error) {
	// horizons holds the catalog_xmin of each slot. Transactions below that id ended before the slot's
	// confirmed position, so their events do not count for its Lag.
	var horizons []*string
	var readable bool // readable reports that the role may read the outbox.
	decode := func(row pgx.CollectableRow) (SlotStatus, error) {
		slot := SlotStatus{Lag: -1}
		var xmin *string
		err := row.Scan(&slot.Name, &slot.Active, &slot.Temporary, &slot.WALStatus, &slot.LagBytes, &slot.HeldBytes, &slot.SafeBytes, &xmin, &readable)
		horizons = append(horizons, xmin)
		return slot, err
	}
	slots, err := pgscan.All(ctx, q, decode, s.sql("slots"), s.schema, commitlog.Publication(s.schema))
	if err != nil || !readable {
		return slots, err
	}
	for i := range slots {
		seconds, err := pgscan.One(ctx, q, pgx.RowTo[float64], s.sql("slots_lag"), horizons[i], maxCounted)
		if err != nil {
			return nil, err
		}
		slots[i].Lag = time.Duration(seconds * float64(time.Second))
	}
	return slots, nil
}
