package dlq

import (
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/pgscan"
)

// decode reads a row of queries/load.sql or queries/list.sql and reverses the
// escaping of package dlqstore.
func decode(row pgx.CollectableRow) (Letter, error) {
	var (
		l                                                      Letter
		message                                                msgrow.Row
		messageID                                              pgtype.UUID
		outcome                                                pgtype.Int2
		firstFailed, lastFailed, created, resolved, redactedAt pgtype.Timestamptz
	)

	// The letter's own columns come first. Those of its message follow: see package msgrow.
	own := []any{
		&l.ID, &l.Consumer, &l.State, &l.Owner, &l.DecidedBy, &l.Count, pgscan.Time(&created), pgscan.Time(&resolved), pgscan.Time(&redactedAt),
		&l.ConsumerID, &messageID, &l.Fingerprint, &l.Reason, &l.Attempts, pgscan.Time(&firstFailed), pgscan.Time(&lastFailed),
		&l.Errors, &outcome,
	}
	if err := row.Scan(append(own, message.Targets()...)...); err != nil {
		return Letter{}, err
	}
	payload := message.Payload()
	l.KeyID, l.Encoded = payload.KeyID, payload.Encoded && payload.Bytes != nil // NULL needs no decoding
	l.MessageID, l.Message, l.Altered = messageID.Bytes, message.Message(), message.Altered()
	l.Outcome = handler.Outcome(outcome.Int16)
	l.FirstFailedAt, l.LastFailedAt = msgrow.UTC(firstFailed), msgrow.UTC(lastFailed)
	l.CreatedAt, l.ResolvedAt, l.RedactedAt = msgrow.UTC(created), msgrow.UTC(resolved), msgrow.UTC(redactedAt)
	return l, nil
}
