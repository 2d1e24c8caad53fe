package erasure

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/postgres/layout"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/tables/audit"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/schema"
)

// This file searches the tables for one person's data, and blanks the rows that it finds: it removes their
// content. It does so only for free rows, which are finished (no longer needed) and not locked. The package
// comment explains these terms.

const (
	// pageRows is the number of rows that one statement reads. Pages keep each snapshot short, because an old
	// snapshot would slow the running consumers.
	pageRows = 2000

	// batchRows is the number of matches that share a transaction.
	batchRows = 100
)

//go:embed queries
var queries embed.FS

// DB is a pool or a connection.
type DB interface {
	pgscan.Querier
	BeginTx(ctx context.Context, options pgx.TxOptions) (pgx.Tx, error)
}

// Config describes one erasure. Package repair documents its fields.
type Config struct {
	Schema            string
	Codec             handler.Codec
	Keys, Texts, Only []string
	By                string
	Apply             bool
	Progress          func(table string, rows int64)

	// These are the operator's decision on doubtful matches (see [strength]). At most one of them is set.
	ErasesDoubtful, KeepsDoubtful bool
}

// Check returns an error if the erasure could hit other people, or would put the person into the audit.
func (c *Config) Check() error {
	p, err := newPerson(c.Keys, c.Texts)
	if err != nil {
		return err
	}
	isOperator := p.find([]byte(c.By)).strength >= doubtful
	switch {
	case slices.Contains(c.Only, ""):
		return errors.New("the name of a consumer, aggregate type or API is empty")
	case len(c.Only) == 0 && (slices.ContainsFunc(c.Keys, isNumber) || slices.ContainsFunc(c.Texts, isShortNumber)):
		return errors.New("a number can be the key of a customer and of another person's order: name the only consumers, aggregate types and APIs to erase in")
	case isOperator || p.hasKey([]byte(c.By)):
		return errors.New("the operator's name matches the search, and would stay in the audit: give another name")
	case dlqstore.CheckOwner(c.By) != nil:
		return fmt.Errorf("the operator's name must be text without control characters, of at most %d bytes", dlqstore.MaxOwnerBytes)
	}
	return nil
}

// run is one erasure in progress.
type run struct {
	Config
	db     DB
	sql    sqlfiles.Set
	person *person
	tables []*statements
	tally  *tally

	// copied has the messages whose dead letter has an unfinished copy in the outbox, up to maxRemembered.
	// Their rows are not blanked, because the next erasure may need the letter's key to find that copy.
	copied map[message]bool

	// unseen has the names in Only to which no row has belonged so far. Such a name may be misspelled.
	unseen []string

	// searched counts the rows that were read so far.
	searched int64
}

// Run erases the person's data, or only previews that if Apply is not set. The config must have passed
// [Config.Check]. With an error, Run still reports the work done so far.
func Run(ctx context.Context, db DB, cfg Config) (Report, error) {
	p, err := newPerson(cfg.Keys, cfg.Texts)
	if err != nil {
		return Report{}, err
	}
	r := &run{Config: cfg, db: db, sql: sqlfiles.Load(queries, cfg.Schema), person: p, tally: newTally(), copied: map[message]bool{}}
	r.unseen = slices.Clone(cfg.Only)
	for _, t := range tables() {
		r.tables = append(r.tables, newStatements(t, cfg.Schema, r.sql("finished")))
	}
	err = r.eraseAll(ctx)
	return r.tally.report(), err
}

func (r *run) eraseAll(ctx context.Context) error {
	if err := r.inTx(ctx, func(tx pgx.Tx) error { return r.checkDatabase(ctx, tx) }); err != nil {
		return err
	}
	// The first entry in the audit precedes all changes, so the audit also shows an interrupted erasure.
	if err := r.record(ctx, "begun"); err != nil {
		return err
	}
	began := time.Now()
	for _, t := range r.tables {
		// Running processes may still have activity with the person's data in memory. If they wrote it after
		// this table was erased, the data would come back.
		if r.Apply && t.awaitsActivity {
			if err := r.awaitActivity(ctx, began); err != nil {
				return err
			}
		}
		if err := r.eraseTable(ctx, t); err != nil {
			return fmt.Errorf("table %s: %w", t.name, err)
		}
	}
	if len(r.unseen) > 0 && len(r.tally.Excluded) > 0 {
		return fmt.Errorf("no row belongs to %q, but other consumers, aggregate types or APIs have matches: correct that name, or leave it out", r.unseen[0])
	}
	return r.record(ctx, "ended: "+r.tally.report().summary())
}

// checkDatabase finds the obstacles that would otherwise stop the erasure halfway.
func (r *run) checkDatabase(ctx context.Context, tx pgx.Tx) error {
	if err := schema.Check(ctx, tx, r.Schema); err != nil {
		return err
	}
	tableLayout, err := layout.Read(ctx, tx, r.Schema)
	if err != nil {
		return err
	}
	var read, written []string
	for _, t := range r.tables {
		read = append(read, t.name)
		if r.Apply && t.isWritten() {
			written = append(written, t.name)
		}
	}
	return errors.Join(tableLayout.CheckLocal(), r.checkPrivilege(ctx, tx, "SELECT", read), r.checkPrivilege(ctx, tx, "UPDATE", written))
}

func (r *run) checkPrivilege(ctx context.Context, tx pgx.Tx, privilege string, names []string) error {
	missing, err := pgscan.All(ctx, tx, pgx.RowTo[string], r.sql("forbidden"), r.Schema, names, privilege)
	if err != nil || len(missing) == 0 {
		return err
	}
	return fmt.Errorf("%w: %s on %s: connect as the owner of the tables", schema.ErrForbidden, privilege, strings.Join(missing, ", "))
}

// record adds an entry to the audit. A preview adds none.
func (r *run) record(ctx context.Context, detail string) error {
	if !r.Apply {
		return nil
	}
	return audit.NewStore(r.Schema).Record(ctx, r.db, audit.Decision{Action: audit.Erase, By: r.By, Detail: detail})
}

// eraseTable searches one page at a time, and erases its matches before it reads the next.
func (r *run) eraseTable(ctx context.Context, t *statements) error {
	var cursor []any // the primary key of the previous page's last row
	for sql := t.firstPage; ; sql = t.nextPage {
		var matches [][]string
		var last []string
		rows := 0
		err := r.each(ctx, r.db, t, sql, cursor, func(found row) {
			rows, last = rows+1, found.key
			r.unseen = slices.DeleteFunc(r.unseen, func(name string) bool { return name == found.owner })
			r.tally.addSearched(&found)
			if found.selected && found.hasContent { // the row is about the person, and blanking would change it
				matches = append(matches, found.key)
			}
		})
		if err != nil {
			return err
		}
		for keys := range slices.Chunk(matches, batchRows) {
			if err := r.eraseRows(ctx, t, keys); err != nil {
				return err
			}
		}
		r.searched += int64(rows)
		if r.Progress != nil {
			r.Progress(t.name, r.searched)
		}
		if rows < pageRows {
			return nil
		}
		cursor = nil
		for _, part := range last {
			cursor = append(cursor, part)
		}
	}
}

// eraseRows blanks the rows that still match and are finished, together with the other rows of their messages.
func (r *run) eraseRows(ctx context.Context, t *statements, keys [][]string) error {
	var rows []row
	err := r.inTx(ctx, func(tx pgx.Tx) (err error) {
		if err := r.holdArchive(ctx, tx, t); err != nil {
			return err
		}
		rows, err = r.look(ctx, tx, t, t.byKey, keys)
		if err != nil {
			return err
		}
		// Since the search, another person's content may have replaced that of a row.
		rows = slices.DeleteFunc(rows, func(found row) bool { return !found.selected })
		rows, err = r.withTheirMessages(ctx, tx, rows)
		if err != nil {
			return err
		}
		rows = slices.DeleteFunc(rows, func(found row) bool { return !found.hasContent })
		return r.blank(ctx, tx, rows)
	})
	if err != nil {
		return err
	}
	for i := range rows {
		r.tally.addSelected(&rows[i])
	}
	return nil
}

// holdArchive keeps erased data out of the outbox's archive. A purge may have read an event before it is
// blanked. So holdArchive locks the archive's batches, and makes such a purge read again.
func (r *run) holdArchive(ctx context.Context, tx pgx.Tx, t *statements) error {
	if !r.Apply || t.name != "outbox" {
		return nil
	}
	if _, err := tx.Exec(ctx, r.sql("lock_archive")); err != nil {
		return err
	}
	_, err := tx.Exec(ctx, r.sql("restart_archive"))
	return err
}

// withTheirMessages adds the other rows of the person's messages. If one row of a message is not free, none is:
// blanking the row with the key would hide the others from the next erasure.
func (r *run) withTheirMessages(ctx context.Context, tx pgx.Tx, rows []row) ([]row, error) {
	var messages [][]string
	known := map[string]bool{}
	for _, found := range rows {
		known[found.id()] = true
		if found.ownsMessage && found.table.copyOf == "" && found.message.id != "" {
			messages = append(messages, []string{found.message.consumer, found.message.id})
		}
	}

	// Read the rows of those messages from each table whose rows are erased with their message.
	for _, t := range r.tables {
		if t.follows == "" || len(messages) == 0 {
			continue
		}
		others, err := r.look(ctx, tx, t, t.byMessage, messages)
		if err != nil {
			return nil, err
		}
		rows = append(rows, slices.DeleteFunc(others, func(found row) bool { return known[found.id()] })...)
	}

	// Find the messages that have a row which is not free, and leave all their rows unchanged.
	busy := map[message]bool{}
	for _, found := range rows {
		if !found.free && found.message.id != "" {
			busy[found.message] = true
			if found.table.copyOf != "" && len(r.copied) < maxRemembered {
				r.copied[found.message] = true
			}
		}
	}
	for i := range rows {
		rows[i].free = rows[i].free && !busy[rows[i].message] && !r.copied[rows[i].message]
	}
	return rows, nil
}

// look locks rows, and then reads their current content and state. A row that it could not lock is not
// free. A preview locks nothing.
func (r *run) look(ctx context.Context, tx pgx.Tx, t *statements, by lookup, keys [][]string) (rows []row, err error) {
	args, locked := byColumn(keys), map[string]bool{}
	if r.Apply && t.isWritten() {
		held := row{table: t}
		if err := pgscan.Each(ctx, tx, []any{&held.key}, func() { locked[held.id()] = true }, by.lock, args...); err != nil {
			return nil, err
		}
	}
	err = r.each(ctx, tx, t, by.read, args, func(found row) {
		found.free = found.free && (!r.Apply || locked[found.id()])
		rows = append(rows, found)
	})
	return rows, err
}

// blank changes the free rows. A preview changes nothing.
func (r *run) blank(ctx context.Context, tx pgx.Tx, rows []row) error {
	for _, t := range r.tables {
		var keys [][]string
		for _, found := range rows {
			if found.table == t && found.free {
				keys = append(keys, found.key)
			}
		}
		if !r.Apply || len(keys) == 0 {
			continue
		}
		tag, err := tx.Exec(ctx, t.blank, byColumn(keys)...)
		if err != nil {
			return err
		}
		if tag.RowsAffected() != int64(len(keys)) {
			return fmt.Errorf("a trigger, rule or policy kept rows of %s from changing", t.name)
		}
	}
	return nil
}

// inTx runs f in a transaction in which each statement has a new snapshot.
func (r *run) inTx(ctx context.Context, f func(pgx.Tx) error) error {
	options := pgx.TxOptions{IsoLevel: pgx.ReadCommitted}
	if !r.Apply {
		options.AccessMode = pgx.ReadOnly
	}
	return pgx.BeginTxFunc(ctx, r.db, options, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, r.sql("limits")); err != nil {
			return err
		}
		return f(tx)
	})
}
