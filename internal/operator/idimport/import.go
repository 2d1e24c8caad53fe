// Package idimport records the ids in a user's table as handled messages, for the command semel import. A
// record is the row in processed_messages that makes a later message with that id a duplicate.
//
// One statement copies the ids to a temporary file. Short transactions then write
// the records. So the table needs no index, no snapshot stays open during the
// writes, and a pooler in transaction mode works.
package idimport

import (
	"bufio"
	"context"
	"embed"
	"encoding/gob"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

//go:embed queries
var queryFiles embed.FS

const (
	// A running handler locks the id of its message. A batch that meets such a lock rolls back soon, and
	// is tried again. Otherwise the batch's own locks would delay other messages, or a deadlock would
	// abort the handler.
	beginBatch = `BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL lock_timeout = '100ms'; SET LOCAL idle_in_transaction_session_timeout = '30s'`
	retryDelay = 200 * time.Millisecond
	retryFor   = 2 * time.Minute
)

// Config describes one import.
type Config struct {
	Schema, Consumer string

	// Table and Column are names as in SQL. The table may have a schema.
	Table, Column string

	// Case is "upper" or "lower" to convert ASCII letters, or empty to keep them.
	Case string

	// Prefix is put before each id that is not blank. Case does not apply to it.
	Prefix string

	// Batch is the number of ids per transaction, at least 1.
	Batch int

	// Write makes the import write records. Without it, the import only counts.
	Write bool

	// Reading, if set, is called after each batch that is read from the table, while the total is unknown.
	Reading func(rows int64)

	// Progress is called after each batch. It must not be nil.
	Progress func(done, total int64)
}

// Report counts the rows of the table. After a complete run, the counts from New to Unusable add up to Rows.
type Report struct {
	Rows int64

	// New counts the ids without a record. With Config.Write they now have one.
	New int64

	// Recorded counts the ids that were already handled.
	Recorded int64

	// Unsettled counts the ids of stored messages and dead letters, which can
	// still run.
	Unsettled int64

	// Repeated counts the rows that repeat an id.
	Repeated int64

	Null int64

	// Unusable counts the rows whose id [dedup.CheckID] refuses.
	Unusable int64

	// Examples holds the errors of the first unusable ids.
	Examples []string

	// Padded counts the usable ids that begin or end with white space or a byte order mark, as a
	// file can leave them. They are imported unchanged. LowestPadded is one of them, with the prefix.
	Padded       int64
	LowestPadded string

	// LowestID is an example of the usable ids, with the prefix. It is empty if there is none.
	LowestID string

	// ColumnType is PostgreSQL's name for the type of the column, such as "int8".
	ColumnType string
}

type importer struct {
	Config
	conn   *pgx.Conn
	sql    sqlfiles.Set
	report Report
}

// Run imports the ids. After an error, the report covers the committed batches.
// Another run then writes only the missing records.
func Run(ctx context.Context, conn *pgx.Conn, cfg Config) (Report, error) {
	file, err := os.CreateTemp("", "semel-import-")
	if err != nil {
		return Report{}, fmt.Errorf("create a file for the ids: %w; set $TMPDIR to a writable directory", err)
	}
	removed := os.Remove(file.Name()) == nil // so that a kill leaves no file; Windows refuses this
	defer func() {
		_ = file.Close()
		if !removed {
			_ = os.Remove(file.Name())
		}
	}()
	im := &importer{Config: cfg, conn: conn, sql: sqlfiles.Load(queryFiles, cfg.Schema)}
	err = im.run(ctx, file)
	return im.report, err
}

func (im *importer) run(ctx context.Context, file *os.File) error {
	total, err := im.copyIDs(ctx, gob.NewEncoder(file))
	if err != nil {
		return fmt.Errorf("read column %s of %s: %w", im.Column, im.Table, err)
	}
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	if im.Write {
		if err := dedup.NewStore(im.Schema).Register(ctx, im.conn, im.Consumer); err != nil {
			return err
		}
	}
	batches := gob.NewDecoder(bufio.NewReader(file))
	for done := int64(0); done < total; {
		var ids []string
		if err := batches.Decode(&ids); err != nil {
			return fmt.Errorf("read the temporary file: %w", err)
		}
		if err := im.importBatch(ctx, ids); err != nil {
			return fmt.Errorf("import stopped after %d of %d ids: %w; run the command again to continue", done, total, err)
		}
		done += int64(len(ids))
		im.Progress(done, total)
	}
	return nil
}

// importBatch imports ids in one transaction, which it repeats after a conflict with a handler. Each try
// counts in a copy of the report, so that a rollback leaves no counts behind.
func (im *importer) importBatch(ctx context.Context, ids []string) error {
	for began := time.Now(); ; {
		report := im.report
		err := pgx.BeginTxFunc(ctx, im.conn, pgx.TxOptions{BeginQuery: beginBatch}, func(tx pgx.Tx) error {
			return im.record(ctx, tx, ids, &report)
		})
		if err == nil {
			im.report = report
			return nil
		}
		contended := sqlstate.Is(err, sqlstate.LockTimeout, sqlstate.Deadlock)
		if !contended || time.Since(began) > retryFor {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(retryDelay):
		}
	}
}

// record writes the missing records of ids, and counts all ids in report. It reads before it writes, so that
// a repeated import locks no existing record.
func (im *importer) record(ctx context.Context, tx pgx.Tx, ids []string, report *Report) error {
	before := *report
	missing, texts, err := im.classify(ctx, tx, ids, report)
	if err != nil || !im.Write || len(missing) == 0 {
		return err
	}
	tag, err := tx.Exec(ctx, im.sql("write"), dedup.ConsumerID(im.Consumer), missing, texts)
	written := tag.RowsAffected()
	if err != nil || written == int64(len(missing)) {
		return err
	}
	// Some rows were not written. Either a consumer has recorded those ids meanwhile, or a trigger has dropped
	// the rows. So count again: if records are still missing, a trigger has dropped them.
	*report = before
	missing, _, err = im.classify(ctx, tx, ids, report)
	if len(missing) > 0 {
		return dedup.ErrNoRecord
	}
	// The second count has seen the rows that this transaction wrote, and has counted them as already handled.
	report.New += written
	report.Recorded -= written
	return err
}

// classify counts ids in report. For the ids without a record, it returns the values to insert: missing has
// their UUIDs, and texts has the original id where the UUID is only a hash of it.
func (im *importer) classify(ctx context.Context, tx pgx.Tx, ids []string, report *Report) (missing []pgtype.UUID, texts []pgtype.Text, err error) {
	stored := make([]pgtype.UUID, len(ids))
	for i, id := range ids {
		stored[i] = pgtype.UUID{Bytes: dedup.MessageID(id), Valid: true}
	}
	rows, _ := tx.Query(ctx, im.sql("read"), dedup.ConsumerID(im.Consumer), stored)
	outcomes, err := pgx.CollectRows(rows, pgx.RowTo[int16])
	for i, outcome := range outcomes {
		switch handler.Outcome(outcome) {
		case 0: // the id has no record
			report.New++
			missing, texts = append(missing, stored[i]), append(texts, msgrow.IDText(ids[i], stored[i].Bytes))
		case handler.Stored, handler.Dead:
			report.Unsettled++
		default:
			report.Recorded++
		}
	}
	return missing, texts, err
}
