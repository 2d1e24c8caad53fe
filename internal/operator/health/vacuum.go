package health

import (
	"context"
	"fmt"
	"time"

	"github.com/semel-go/semel/internal/postgres/pgscan"
)

// Vacuum describes how far the server's vacuum is behind.
type Vacuum struct {
	// Holder names the session, slot or prepared transaction that has kept dead rows for hours, or is empty.
	Holder string

	// Database names the database that has the server's oldest unfrozen transaction id. Age is the age of
	// that id, in transactions.
	Database string
	Age      int64
}

func (r *reading) readVacuum(ctx context.Context) error {
	v := &r.state.Vacuum
	if err := pgscan.Into(ctx, r.db, []any{&v.Holder, &v.Database, &v.Age}, r.sql("vacuum"), int(oldSnapshotAfter/time.Minute)); err != nil {
		return fmt.Errorf("find the oldest snapshot: %w", err)
	}
	return nil
}

func (j *judge) vacuum(v *Vacuum) {
	if v.Holder != "" {
		j.add(NeedsPerson, Concern{
			Kind: OldSnapshot, Count: Count{N: 1}, Unit: "snapshot", Growing: true,
			Title: Sentence{Value(v.Holder), " has held a snapshot for over ", oldSnapshotAfter.Hours(), " hours, so vacuum cannot remove the rows deleted since then"},
		})
	}
	if v.Age >= wraparoundAge {
		j.add(NeedsPerson, Concern{
			Kind: Wraparound, Count: Count{N: v.Age}, Unit: "transactions", Growing: true,
			Title: Sentence{"database ", Value(v.Database), " is ", v.Age, " transactions old, and near 2.1 billion the server refuses all writes to prevent a wraparound"},
		})
	}
}

// IsOfServer reports whether the concern belongs to the database server, and to no consumer or relay.
func (c *Concern) IsOfServer() bool { return c.Kind == OldSnapshot || c.Kind == Wraparound }
