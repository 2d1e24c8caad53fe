package attempt

import (
	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/tables/dedupstore"
	"github.com/semel-go/semel/internal/tables/stored"
)

// queueClaimForm queues the claim in the form that its item needs. The statement of each form is in
// internal/tables/dedupstore/testdata/claims.sql.
func (r *Runner) queueClaimForm(b *pgx.Batch, it *Item, entry dedup.Entry, limits dedupstore.Limits) {
	form := dedupstore.Form{HasRow: it.Row != nil}
	if it.Plan.Work == result.Handle {
		form.RemovesRow, form.LocksKey, form.ChecksBacklog = it.removesRowAtClaim(), it.needsHandlerLock(), it.checksBacklog()
		form.YieldsKey = form.LocksKey && form.HasRow && it.Ordered
	}
	claim := r.claims.QueueClaim(b, entry, form, limits)
	if form.LocksKey {
		claim.Arguments = append(claim.Arguments, r.handlerLock.number(it))
	}
	if form.ChecksBacklog || form.YieldsKey { // [receiptReader] reads their column
		claim.Arguments = append(claim.Arguments, stored.KeyHash(it.Message.Key), it.seq())
	}
}

// removesRowAtClaim reports whether the message's inbox row is deleted together with the claim. If the
// message must keep its place among those of its key (Ordered), the row stays until the handler has run.
func (it *Item) removesRowAtClaim() bool { return it.Row != nil && !it.Ordered }
