package doctor

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
)

const archiveCheck = "archive"

// Archive reports an archive batch that has been open for over 12 hours. Such a batch is a set of published
// events that are copied to one object of the archive before they are purged. Otherwise Archive returns no
// finding, because most outboxes have no archive.
func Archive(ctx context.Context, db DB, schemaName string) []Finding {
	var object string
	var events int
	var verified bool
	var seconds int64
	sql := sqlfiles.Load(queryFiles, schemaName)
	err := db.QueryRow(ctx, sql("archive_open")).Scan(&object, &events, &verified, &seconds)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return nil
	case err != nil:
		return []Finding{QueryFailed(archiveCheck, "", fmt.Errorf("find stalled archive batches: %w", err))}
	}
	cause := "the object is missing or failed verification"
	if verified {
		cause = "the object is verified, but its events are not all deleted"
	}
	since := "for " + Span(time.Duration(seconds)*time.Second)
	if seconds <= 0 {
		since = "since a manually set time in the future"
	}
	return []Finding{{
		Check: archiveCheck, Object: object, Level: Warning,
		Found: fmt.Sprintf("archiving of %s has been stalled %s: %s", display.Count(events, "event"), since, cause),
		Why:   "no published event is purged until they are archived, and the table grows",
		Do:    "read the relay logs, or reproduce the error: semel outbox purge -older 30d -archive FOLDER -yes; docs/guides/archive.md explains each error",
	}}
}
