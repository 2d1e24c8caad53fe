package attempt

import (
	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/inbox/internal/stored"
)

// An unordered message must not overtake one of its key that waits in a line. Nearly every message
// pays for that check, so it is a column of the claim and no statement of its own.
//
// Its snapshot thus precedes the claim's wait for a copy. That permits no further order: within a
// process, the key's previous message has committed before this claim begins. One that another
// process adds to a line during the wait is missed, but would be missed without that copy too.

// checksLine reports whether a single message needs the check. A batch makes it for all its messages at once.
func (j *Job) checksLine() bool {
	// Such a row has run before, so it has already overtaken. Behind a line, its idempotency key could expire.
	mayHaveCalled := j.Row != nil && (j.Row.NeedsRepeat || j.Failures.Attempts > 0)
	return j.FollowsLine && !mayHaveCalled
}

// lineClaims has, for the SQL of each claim, that claim with the check as its last column.
type lineClaims map[string]string

func newLineClaims(claims dedup.Store, rows *stored.Table) lineClaims {
	extended := lineClaims{}
	for _, again := range []bool{false, true} {
		b := &pgx.Batch{}
		claims.QueueClaim(b, make([]dedup.Entry, 1), again, dedup.Limits{})
		sql := b.QueuedQueries[0].SQL
		extended[sql] = sql + ", " + rows.BehindLineColumn("$9", "$10")
	}
	return extended
}

// extend adds the check to a queued claim. [receiptReader] reads its result.
func (c lineClaims) extend(claim *pgx.QueuedQuery, j *Job) {
	claim.SQL, claim.Arguments = c[claim.SQL], append(claim.Arguments, stored.KeyHash(j.Message.Key), j.seq())
}
