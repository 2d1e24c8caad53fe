package dlqstore

import (
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/errchain"
	"github.com/semel-go/semel/internal/msgrow"
)

// values returns $1 to $33 of queries/add.sql: the letter's own columns, those of its
// message, and its owner. PostgreSQL cannot store every value, so some may be escaped, cut
// or dropped. The column altered lists those fields, which package dlq restores where possible.
func values(l *dlq.Letter, payload msgrow.Payload) []any {
	var a msgrow.Alterations
	own := []any{
		l.ConsumerID,
		pgtype.UUID{Bytes: l.MessageID, Valid: true},
		l.Fingerprint, string(l.Reason), l.Attempts,
		a.Time("first_failed_at", l.FirstFailedAt), a.Time("last_failed_at", l.LastFailedAt), chainValue(&a, l.Errors),
	}
	return append(append(own, a.Values(l.Message, payload)...), l.Owner)
}

// chainValue returns the value of the column errors, and notes in a if it had to cut or escape
// the texts. The result is never nil, because the column must not be NULL.
func chainValue(a *msgrow.Alterations, errs []string) []string {
	kept, wasCut := errchain.Bound(errs)
	if wasCut {
		a.Cut("errors")
	}
	return a.Texts("errors", append([]string{}, kept...))
}
