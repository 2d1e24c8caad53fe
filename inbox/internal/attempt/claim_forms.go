package attempt

import (
	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/inbox/internal/stored"
)

// claimForm selects a version of the statement that claims a message for its handler. Each field adds
// work to that statement, which would otherwise need a statement of its own.
type claimForm struct {
	// hasRow is set for a stored message. It has a record already, which the claim updates.
	hasRow bool

	// removesRow prepares the removal of the message's inbox row, which follows in the same round trip.
	removesRow bool

	// checksLine adds the check of line.go as the last column. [receiptReader] reads it.
	checksLine bool
}

// removesRowAtClaim is false for an ordered row, which keeps its key's place until the handler has run.
func (it *Item) removesRowAtClaim() bool { return it.Row != nil && !it.Ordered }

// claimForms has the SQL of each form.
type claimForms map[claimForm]string

func newClaimForms(claims dedup.Store, rows *stored.Table) claimForms {
	forms := claimForms{}
	for _, form := range []claimForm{{}, {hasRow: true}, {hasRow: true, removesRow: true}} {
		b := &pgx.Batch{}
		claims.QueueClaim(b, make([]dedup.Entry, 1), form.hasRow, dedup.Limits{})
		sql := b.QueuedQueries[0].SQL
		if form.removesRow {
			sql = stored.ClaimWithIndexes(sql)
		}
		forms[form] = sql
		form.checksLine = true
		forms[form] = sql + ", " + rows.BehindLineColumn("$9", "$10")
	}
	return forms
}

// apply gives a queued claim the form that its item needs.
func (f claimForms) apply(claim *pgx.QueuedQuery, it *Item) {
	form := claimForm{hasRow: it.Row != nil, removesRow: it.removesRowAtClaim(), checksLine: it.checksLine()}
	claim.SQL = f[form]
	if form.checksLine {
		claim.Arguments = append(claim.Arguments, stored.KeyHash(it.Message.Key), it.seq())
	}
}
