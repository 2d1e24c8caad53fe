package stored

import (
	"context"
	"crypto/rand"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
)

// Terms are the durations of leases. A row's first lease is short, so that another process soon takes over
// after a crash (ADR 30).
type Terms struct {
	// First is the lease of a row that has never failed and is not abandoned. Full is that of all others.
	First, Full time.Duration

	// Grace is how long a poll leaves an expired lease to its owner, if the row has never failed.
	Grace time.Duration
}

// Lease returns the time for which the row was taken.
func (r *Row) Lease() time.Duration {
	if r.Abandoned || r.Attempts > 0 {
		return r.Terms.Full
	}
	return r.Terms.First
}

// HasShortLease reports whether the row was taken for less than the full lease. The row may be nil.
func (r *Row) HasShortLease() bool { return r != nil && r.Lease() < r.Terms.Full }

// LeaseMayBeLost reports whether the lease may have ended, so that an attempt must check it before it
// runs user code. For an abandoned row that is true at once. The lease of a slow attempt can expire, and
// the same process can take the row again. Both leases then have the same owner. If the slow attempt
// fails just after the row was taken, it ends the new lease too.
//
// If the first lease is not shorter than the full one, it reports false. The next lease could expire in
// the same way, and pollers would pass the row around without ever finishing it.
func (r *Row) LeaseMayBeLost() bool {
	return r.Terms.First < r.Terms.Full && (r.Abandoned || time.Since(r.TakenAt) >= r.Terms.First)
}

// ownerToCheck returns the owner that must still hold the lease, or NULL if the lease needs no check.
func (r *Row) ownerToCheck() pgtype.UUID {
	if r.LeaseMayBeLost() {
		return r.Owner
	}
	return pgtype.UUID{}
}

// NewOwner returns a unique holder of leases.
func NewOwner() pgtype.UUID {
	owner := pgtype.UUID{Valid: true}
	_, _ = rand.Read(owner.Bytes[:]) // never fails
	return owner
}

// Renew extends leases. It skips a row that an attempt has locked.
func (t *Table) Renew(ctx context.Context, db DB, owner pgtype.UUID, lease time.Duration, ids ...dedup.ID) error {
	_, err := t.execWithIndexes(ctx, db, t.sql("renew"), UUIDs(ids), owner, Interval(lease))
	return err
}

// Extend gives a row its full lease. It waits for a transaction that has locked the row.
func (t *Table) Extend(ctx context.Context, db DB, r *Row) error {
	_, err := t.exec(ctx, db, t.sql("extend"), r.ID, r.Owner, Interval(r.Terms.Full), r.IsRouted())
	return err
}

// Release ends leases and makes the rows ready in the order stored, even if ctx has ended.
func (t *Table) Release(ctx context.Context, db DB, owner pgtype.UUID, rows ...*Row) error {
	var ids, routed []dedup.ID
	for _, r := range rows {
		ids = append(ids, r.ID)
		if r.IsRouted() {
			routed = append(routed, r.ID)
		}
	}
	_, err := t.exec(context.WithoutCancel(ctx), db, t.sql("release"), UUIDs(ids), owner, UUIDs(routed))
	t.cursors.backdated.Store(true) // the rows now have a ready time in the past, so the next poll must read from the start
	return err
}
