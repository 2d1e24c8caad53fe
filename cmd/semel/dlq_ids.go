package main

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
)

// fillRecordedIDs gives each message that arrived without an id the one of its record, such as the
// result of Config.ID. It only helps a reader, so an error leaves the ids empty.
func fillRecordedIDs(ctx context.Context, conn *pgx.Conn, schemaName string, letters ...dlq.Letter) {
	b, sql := &pgx.Batch{}, sqlfiles.Load(queryFiles, schemaName)
	for i := range letters {
		if l := &letters[i]; l.Message.ID == "" && l.Reason != dlq.BadID {
			b.Queue(sql("recorded_id"), l.ConsumerID, uuidText(l.MessageID)).QueryRow(func(row pgx.Row) error { return row.Scan(&l.Message.ID) })
		}
	}
	if b.Len() > 0 {
		_ = conn.SendBatch(ctx, b).Close()
	}
}
