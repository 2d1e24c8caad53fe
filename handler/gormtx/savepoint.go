package gormtx

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"
	"gorm.io/gorm"
	"gorm.io/gorm/schema"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/txscope"
)

// On a pool, GORM gives each Create, Update and Delete a transaction, so that a failing hook or association
// undoes the whole write. Within a transaction it does nothing. A repository that runs in a handler still
// expects the pool's behaviour, so a savepoint takes the place of that transaction.
//
// Only a write with a hook or an associated row gets one. Each savepoint is a subtransaction, and above 64 of
// them in one transaction, every session of the server has to consult pg_subtrans.

// The names of GORM's callbacks that begin and end that transaction.
const (
	beginCallback = "gorm:begin_transaction"
	endCallback   = "gorm:commit_or_rollback_transaction"
)

// processor holds GORM's callbacks for one kind of write.
type processor interface {
	Get(name string) func(*gorm.DB)
	Replace(name string, callback func(*gorm.DB)) error
}

// installSavepoints extends GORM's callbacks, so that those of other plugins keep their side of the transaction.
func installSavepoints(db *gorm.DB) error {
	return errors.Join(
		addSavepoint(db.Callback().Create(), createsAssociation, func(m *schema.Schema) bool {
			return m.BeforeSave || m.AfterSave || m.BeforeCreate || m.AfterCreate
		}),
		addSavepoint(db.Callback().Update(), updatesAssociation, func(m *schema.Schema) bool {
			return m.BeforeSave || m.AfterSave || m.BeforeUpdate || m.AfterUpdate
		}),
		addSavepoint(db.Callback().Delete(), deletesAssociation, func(m *schema.Schema) bool {
			return m.BeforeDelete || m.AfterDelete
		}),
	)
}

func addSavepoint(write processor, usesAssociation func(*gorm.Statement) bool, hasHook func(model *schema.Schema) bool) error {
	begin, end := write.Get(beginCallback), write.Get(endCallback)
	if begin == nil || end == nil { // the config has SkipDefaultTransaction
		return nil
	}
	needsSavepoint := func(stmt *gorm.Statement) bool {
		return stmt.Schema != nil && (hasHook(stmt.Schema) && !stmt.SkipHooks || usesAssociation(stmt))
	}
	return errors.Join(
		write.Replace(beginCallback, func(db *gorm.DB) {
			begin(db)
			tx := txInPlaceOfOwn(db)
			if tx == nil {
				return
			}
			db.RowsAffected = 0 // an earlier statement of the same chain may have left its count
			if db.Error == nil && needsSavepoint(db.Statement) {
				setSavepoint(db, tx)
			}
		}),
		write.Replace(endCallback, func(db *gorm.DB) {
			mark, _ := db.Plugins[pluginName].(sessionMark)
			if s := mark.open; s != nil && s.statement == db.Statement {
				s.end(db)
			} else if tx := txInPlaceOfOwn(db); tx != nil && db.Error != nil && db.RowsAffected > 0 {
				abort(db.Statement.Context, tx)
			}
			end(db)
		}),
	)
}

// txInPlaceOfOwn returns the handler's transaction if, on a pool, GORM would give the write a transaction of
// its own. Otherwise it returns nil.
func txInPlaceOfOwn(db *gorm.DB) *sql.Tx {
	mark, _ := db.Plugins[pluginName].(sessionMark)
	if !mark.replacesPool || db.SkipDefaultTransaction || db.DryRun {
		return nil
	}
	tx, _ := mark.tx.(*sql.Tx)
	return tx
}

// abort ends a write without a savepoint that has failed after its statement, as when a plugin refuses it.
// Its rows must not commit, so abort sends a statement that fails. As after a unique violation, the
// transaction can then continue only from an enclosing savepoint, whose rollback also undoes those rows.
func abort(ctx context.Context, tx *sql.Tx) {
	const fail = `DO $$BEGIN RAISE 'a GORM callback has refused a write after its statement: to go on after that error, put the write into gormtx.Run'; END$$`

	_, err := tx.ExecContext(context.WithoutCancel(ctx), fail)
	if _, isOfServer := errors.AsType[*pgconn.PgError](err); !isOfServer {
		_ = tx.Rollback() // the statement may not have arrived
	}
}

// savepoint belongs to the write of one statement.
type savepoint struct {
	statement *gorm.Statement
	tx        *sql.Tx
	outside   *gorm.Config // outside is the statement's config before the write.

	// cause is that of the handler, or nil. causeBefore is a copy with its callbacks from before the write.
	cause       *handler.Cause
	causeBefore handler.Cause
}

func setSavepoint(db *gorm.DB, tx *sql.Tx) {
	ctx := db.Statement.Context
	if _, err := tx.ExecContext(ctx, "SAVEPOINT gormtx"); err != nil {
		_ = db.AddError(fmt.Errorf("set a savepoint for the write: %w", err))
		return
	}
	s := &savepoint{statement: db.Statement, tx: tx, outside: db.Config, cause: handler.CauseFrom(ctx)}
	if s.cause != nil {
		s.causeBefore = *s.cause
	}

	// The sessions of hooks and associations inherit the config. As on a pool, their writes are part of this one.
	db.Config = new(*db.Config)
	markSession(db, sessionMark{tx: tx, open: s})
}

// end releases the savepoint. After an error it undoes the write, and drops the write's AfterCommit callbacks.
func (s *savepoint) end(db *gorm.DB) {
	ctx := db.Statement.Context
	db.Config = s.outside
	if db.Error == nil {
		_, err := s.tx.ExecContext(ctx, "RELEASE gormtx")
		if err == nil {
			return
		}
		_ = db.AddError(fmt.Errorf("release the savepoint of the write: %w", err))
	}
	if s.cause != nil {
		txscope.RestoreCallbacks(s.cause, s.causeBefore)
	}
	for _, statement := range []string{"ROLLBACK TO gormtx", "RELEASE gormtx"} {
		if _, err := s.tx.ExecContext(context.WithoutCancel(ctx), statement); err != nil {
			_ = s.tx.Rollback() // the failed write must never be committed
			return
		}
	}
}
