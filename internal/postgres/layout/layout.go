// Package layout checks how a server keeps Semel's tables: whole, partitioned, or on Citus.
// It also has the set-up that Citus needs (ADR 29).
//
// Citus ignores writes to plain tables, such as Semel's, when it decides on a two-phase commit. So a
// crash could keep a handler's write on a worker node, and lose the record of its message. The set-up
// adds triggers that write to an empty table which Citus manages. That forces a two-phase commit.
package layout

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
)

//go:embed queries
var queries embed.FS

// Anchor is the name of the empty table that [CitusSetup] creates, and of its triggers.
const Anchor = "citus_anchor"

// ErrUnsupported is wrapped by the errors of a layout on which Semel cannot work.
var ErrUnsupported = errors.New("unsupported table layout")

// ErrNoSetup is returned by [Layout.CheckSetup].
var ErrNoSetup = control.Refusal(errors.New("a Citus coordinator crash can apply messages twice and lose events: apply the output of `semel migrate citus`"))

// guarded lists the tables that a transaction of the application may write beside the application's
// tables. [CitusSetup] puts a trigger on each.
var guarded = []string{"calls", "dead_letters", "inbox_messages", "key_versions", "outbox", "processed_messages", "responses", "timers"}

// Layout describes the tables of one schema.
type Layout struct {
	// Citus reports that the database has that extension.
	Citus bool

	// NeedsSetup reports that the database has Citus, and lacks a part of [CitusSetup].
	NeedsSetup bool

	// usesWorkers reports that Citus distributes any table of the database, or copies it to the worker nodes.
	usesWorkers bool

	// keyless reports that processed_messages lacks the unique index by which a claim detects a duplicate.
	keyless bool

	// distributed lists those of Semel's tables that Citus manages.
	distributed []string
}

// Read returns the layout of a migrated schema. It needs no privilege on the tables.
// It costs one round trip, and a second one on Citus.
func Read(ctx context.Context, q pgscan.Querier, schemaName string) (Layout, error) {
	var l Layout
	sql := sqlfiles.Load(queries, schemaName)
	err := pgscan.Into(ctx, q, []any{&l.keyless, &l.Citus}, sql("catalog"), pgx.QueryExecModeExec)
	if err == nil && l.Citus {
		err = pgscan.Into(ctx, q, []any{&l.distributed, &l.NeedsSetup, &l.usesWorkers}, sql("citus"), pgx.QueryExecModeExec, guarded, Anchor)
	}
	if err != nil {
		return Layout{}, fmt.Errorf("read the layout of the tables: %w", err)
	}
	return l, nil
}

// CheckLocal returns an error if Citus manages one of Semel's tables. Without that
// check, the failing statements would look like an outage that never ends.
func (l Layout) CheckLocal() error {
	if len(l.distributed) == 0 {
		return nil
	}
	return fmt.Errorf("%w: Citus distributes or manages %s: Semel's tables must be plain tables of the coordinator; convert them with undistribute_table",
		ErrUnsupported, strings.Join(l.distributed, ", "))
}

// CheckClaims is [Layout.CheckLocal], and also returns an error if processed_messages cannot detect
// duplicates.
func (l Layout) CheckClaims() error {
	if err := l.CheckLocal(); err != nil || !l.keyless {
		return err
	}
	return fmt.Errorf("%w: processed_messages has no unique index on exactly (consumer_id, message_id), so it cannot detect a duplicate: "+
		"restore its primary key, and partition it by hash of message_id, never by time", ErrUnsupported)
}

// CheckSetup returns [ErrNoSetup] if Citus lacks the set-up, and keeps a table on its worker nodes. Without
// such a table, no transaction reaches a worker.
func (l Layout) CheckSetup() error {
	if l.NeedsSetup && l.usesWorkers {
		return ErrNoSetup
	}
	return nil
}

// CitusSetup returns the SQL after which Citus commits a schema's writes together with those
// on its worker nodes. It is one transaction, and may run again.
func CitusSetup(schemaName string) string {
	sql := sqlfiles.Load(queries, schemaName)
	var triggers strings.Builder
	for _, table := range guarded {
		triggers.WriteString(strings.ReplaceAll(sql("setup_trigger"), "semel_table", table))
	}
	return "BEGIN;\n\n" + sql("setup") + "\n" + triggers.String() + "\nCOMMIT;\n"
}
