package dedupstore

import (
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
)

// Limits are the transaction-local timeouts that [Store.QueueClaim] sets. Create them once
// with [NewLimits].
type Limits struct {
	// lock and idle hold strings. They are boxed once, to avoid an allocation per message.
	lock, idle any
}

// NewLimits returns limits of at least 1 ms each, so neither can be disabled.
//
// Lock bounds a claim's wait for a copy in flight elsewhere; the claim then
// fails with SQLSTATE 55P03. The session's own lock_timeout is restored
// afterwards. Idle is how long the transaction may be idle before the server
// ends it. This frees the claims of a frozen process.
func NewLimits(lock, idle time.Duration) Limits {
	return Limits{lock: milliseconds(lock), idle: milliseconds(idle)}
}

// Lock returns the lock limit as a value for lock_timeout.
func (l Limits) Lock() any { return l.lock }

// QueueClaim queues the claim of e on b, directly after [pgx.Batch.BeginTx]. It passes $1 to $8. The caller
// appends the further arguments of its form to the result.
func (s Store) QueueClaim(b *pgx.Batch, e dedup.Entry, form Form, limits Limits) *pgx.QueuedQuery {
	var variant any // nil needs no allocation
	if e.Variant.Valid {
		variant = e.Variant
	}
	return b.Queue(s.claims()[form], e.ConsumerID, e.MessageID, e.Fingerprint, e.Text, int16(e.Outcome), limits.lock, limits.idle, variant)
}

// ReadClaim reads and closes the results of a batch of BEGIN and claims. It sets claimed[i]
// if claim i has written its row.
func ReadClaim(results pgx.BatchResults, claimed []bool) error {
	_, err := results.Exec() // BEGIN
	for i := 0; i < len(claimed) && err == nil; i++ {
		var tag pgconn.CommandTag
		tag, err = results.Exec()
		if err == nil {
			claimed[i] = tag.RowsAffected() == 1
		}
	}
	closeErr := results.Close()
	if err == nil {
		err = closeErr
	}
	return err
}

// QueueSeen queues on b a query for the record of a message. Closing b fills seen. The
// query must follow the claim.
func (s Store) QueueSeen(b *pgx.Batch, consumerID int32, id dedup.ID, seen *dedup.Seen) {
	b.Queue(s.sql("seen"), consumerID, id).Query(func(rows pgx.Rows) error {
		for rows.Next() {
			seen.Found = true
			var outcome int16
			if err := rows.Scan(&outcome, &seen.Fingerprint, &seen.Variant, &seen.AliasOf); err != nil {
				return err
			}
			seen.Outcome = handler.Outcome(outcome)
		}
		return rows.Err()
	})
}

// milliseconds formats d for a PostgreSQL setting. It rounds up, because 0
// would disable the limit.
func milliseconds(d time.Duration) string {
	return strconv.FormatInt(max(int64((d+time.Millisecond-1)/time.Millisecond), 1), 10)
}
