package stored

import (
	"context"

	"github.com/jackc/pgx/v5/pgtype"
)

// Taker is a poller that can get a new row from the statement that inserts it, without a poll.
type Taker interface {
	// Offer returns a lease for a row that is about to be inserted, or nil. It does not wait.
	Offer(row *NewRow) *Offer
}

// Offer is a lease that [Table.ClaimAndPut] may give to its new row.
type Offer struct {
	Owner pgtype.UUID
	Terms Terms

	// End must be called once, after the statement and without holding a connection. leased is the row, if it
	// has got the lease. inDoubt reports that the statement had no answer, so that it may have, or may yet.
	End func(ctx context.Context, leased *Row, inDoubt bool)
}
