package stored

import (
	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup"
)

// QueueKeepReused restarts the retention of an id that a second, different message has reused. That message
// is a mismatch, and claim is the mismatch's own record in processed_messages.
//
// A copy of the mismatch arrives under the reused id. If the record of that id were purged first, the copy
// would run as a new message. If that record is purged already, the statement writes a new one under the
// reused id, with the fingerprint and the text of claim.
func (t *Table) QueueKeepReused(b *pgx.Batch, reused dedup.ID, claim dedup.Entry) {
	b.Queue(t.sql("keep_reused"), t.consumer, reused, claim.Fingerprint, claim.Text)
}
