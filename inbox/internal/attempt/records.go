package attempt

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/postgres/durable"
)

// Records lets the engine recognize many duplicates with one read, instead of a claim for each. A record
// is a message's row in processed_messages.
//
// Records holds only those whose outcome is final, and which both the primary and its synchronous standby
// have. The zero value has none.
type Records struct {
	byIndex []dedup.Seen // byIndex[i] is the record of the i-th id of [Runner.ReadRecords].
	server  durable.Server
}

// ReadRecords reads the records of ids in one round trip, without a transaction. Then it waits once
// until the standby has them all, see [Runner.Confirm]. StatementTimeout bounds each of the two steps.
func (r *Runner) ReadRecords(ctx context.Context, ids []pgtype.UUID) (Records, error) {
	records := Records{byIndex: make([]dedup.Seen, len(ids))}
	b := &pgx.Batch{}
	b.Queue(r.sql("records"), r.consumer, ids).Query(func(rows pgx.Rows) error {
		var i int
		var outcome int16
		seen := dedup.Seen{Found: true}
		// Each row ends with columns that identify the server. Targets scans those into records.server.
		_, err := pgx.ForEachRow(rows, records.server.Targets(&i, &outcome, &seen.Fingerprint, &seen.Variant), func() error {
			seen.Outcome = handler.Outcome(outcome)
			records.byIndex[i] = seen
			return nil
		})
		return err
	})
	if err := r.send(ctx, r.cfg.Pool, b); err != nil {
		return Records{}, fmt.Errorf("read records: %w", err)
	}
	if err := r.barrier.Wait(ctx, records.server); err != nil {
		return Records{}, fmt.Errorf("confirm records: %w", err)
	}
	records.server.Standby = false // so Runner.Confirm does not wait again for each message
	return records, nil
}

// Duplicate returns the result that the item's claim would have, if the record with that index
// proves the item a duplicate. In all other cases it returns the zero result, and the claim decides.
func (rs *Records) Duplicate(index int, it *Item) result.Result {
	// An item is bound if it may take effect only on one database server, it.OnlyOn, because after a failover
	// another server may lack earlier commits (see [Item.isBound]). It then trusts no record of another server.
	if rs.byIndex == nil || !rs.byIndex[index].Found || it.isBound() && !rs.server.Is(it.OnlyOn) {
		return result.Result{}
	}
	res := it.recorded(rs.byIndex[index])
	if res.Kind != result.Recorded || res.Differs {
		return result.Result{}
	}
	res.Server = rs.server
	return res
}
