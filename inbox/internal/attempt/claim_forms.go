package attempt

import (
	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/tables/dedupstore"
	"github.com/semel-go/semel/internal/tables/stored"
)

// claimForm selects a version of the statement that claims a message for its handler. Each field adds
// work to that statement, which would otherwise need a statement of its own.
type claimForm struct {
	// hasRow is set for a message that is stored in inbox_messages. Its id is already in
	// processed_messages, so the claim updates that record.
	hasRow bool

	// removesRow is set if the DELETE of the message's inbox row follows in the same round trip.
	// The claim then turns enable_seqscan off, so that the DELETE does not scan the whole table.
	removesRow bool

	// locksKey is set if the claim first takes the [handlerLock].
	locksKey bool

	// checksLine adds a last column, which tells whether an earlier message of the same key waits for a
	// breaker or a rate limit (see line.go). [receiptReader] reads it. Only a message with a key needs it, so
	// locksKey is set too.
	checksLine bool
}

// removesRowAtClaim reports whether the message's inbox row is deleted together with the claim. If the
// message must keep its place among those of its key (Ordered), the row stays until the handler has run.
func (it *Item) removesRowAtClaim() bool { return it.Row != nil && !it.Ordered }

// claimForms has the SQL of each form.
type claimForms map[claimForm]string

// newClaimForms gets the SQL of package dedup by queuing a dummy claim on a batch that is never sent.
// That SQL uses $1 to $8, so the arguments that [claimForms.apply] appends are $9 to $11.
func newClaimForms(claims dedupstore.Store, rows *stored.Table) claimForms {
	forms := claimForms{}
	for _, form := range []claimForm{{}, {hasRow: true}, {hasRow: true, removesRow: true}} {
		b := &pgx.Batch{}
		claims.QueueClaim(b, make([]dedup.Entry, 1), form.hasRow, dedupstore.Limits{})
		sql := b.QueuedQueries[0].SQL
		if form.removesRow {
			sql = stored.ClaimWithIndexes(sql)
		}
		forms[form] = sql
		form.locksKey, sql = true, claimWithHandlerLock(sql)
		forms[form] = sql
		form.checksLine = true
		forms[form] = sql + ", " + rows.BehindLineColumn("$10", "$11")
	}
	return forms
}

// apply gives a queued claim the form that its item needs.
func (f claimForms) apply(claim *pgx.QueuedQuery, it *Item, lock handlerLock) {
	form := claimForm{hasRow: it.Row != nil, removesRow: it.removesRowAtClaim(), locksKey: it.needsHandlerLock(), checksLine: it.checksLine()}
	claim.SQL = f[form]
	if form.locksKey {
		claim.Arguments = append(claim.Arguments, lock.number(it))
	}
	if form.checksLine {
		claim.Arguments = append(claim.Arguments, stored.KeyHash(it.Message.Key), it.seq())
	}
}
