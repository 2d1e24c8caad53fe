package main

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
)

// fillRecordedIDs sets the id of each message that arrived without one. It uses the id under which the
// consumer has recorded the message, such as the result of inbox.Config.ID. The ids are only for display, so
// an error leaves them empty.
func fillRecordedIDs(ctx context.Context, conn *pgx.Conn, schemaName string, letters ...dlq.Letter) {
	b, sql := &pgx.Batch{}, sqlfiles.Load(queryFiles, schemaName)
	for i := range letters {
		// A letter with the reason BadID has no usable id, so there is none to look up.
		if l := &letters[i]; l.Message.ID == "" && l.Reason != dlq.BadID {
			b.Queue(sql("recorded_id"), l.ConsumerID, uuidText(l.MessageID)).QueryRow(func(row pgx.Row) error { return row.Scan(&l.Message.ID) })
		}
	}
	if b.Len() > 0 {
		_ = conn.SendBatch(ctx, b).Close()
	}
}
