package gormtx

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"gorm.io/gorm"
	"gorm.io/gorm/schema"
)

// On a pool, GORM gives each Create, Update and Delete a transaction, so that a failing hook or association
// undoes the whole write. Within a transaction it does nothing. A repository that runs in a handler still
// expects the pool's behaviour, so a savepoint takes the place of that transaction.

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
		addSavepoint(db.Callback().Create(), func(m *schema.Schema) bool { return m.BeforeSave || m.AfterSave || m.BeforeCreate || m.AfterCreate }),
		addSavepoint(db.Callback().Update(), func(m *schema.Schema) bool { return m.BeforeSave || m.AfterSave || m.BeforeUpdate || m.AfterUpdate }),
		addSavepoint(db.Callback().Delete(), func(m *schema.Schema) bool { return m.BeforeDelete || m.AfterDelete }),
	)
}

func addSavepoint(write processor, hasHook func(model *schema.Schema) bool) error {
	begin, end := write.Get(beginCallback), write.Get(endCallback)
	if begin == nil || end == nil { // the config has SkipDefaultTransaction
		return nil
	}
	return errors.Join(
		write.Replace(beginCallback, func(db *gorm.DB) {
			begin(db)
			if model := db.Statement.Schema; model != nil && (hasHook(model) && !db.Statement.SkipHooks || hasAssociation(model)) {
				setSavepoint(db)
			}
		}),
		write.Replace(endCallback, func(db *gorm.DB) {
			endSavepoint(db)
			end(db)
		}),
	)
}

func hasAssociation(model *schema.Schema) bool {
	r := &model.Relationships
	return len(r.HasOne)+len(r.HasMany)+len(r.BelongsTo)+len(r.Many2Many) > 0
}

// savepoint belongs to the write of one statement.
type savepoint struct {
	statement *gorm.Statement
	tx        *sql.Tx
	outside   *gorm.Config // outside is the statement's config before the write.
}

func setSavepoint(db *gorm.DB) {
	mark, _ := db.Plugins[pluginName].(sessionMark)
	tx, inTransaction := mark.tx.(*sql.Tx)
	if !inTransaction || !mark.replacesPool || db.SkipDefaultTransaction || db.DryRun || db.Error != nil {
		return
	}
	if _, err := tx.ExecContext(db.Statement.Context, "SAVEPOINT gormtx"); err != nil {
		_ = db.AddError(fmt.Errorf("set a savepoint for the write: %w", err))
		return
	}

	// The sessions of hooks and associations inherit the config. As on a pool, their writes are part of this one.
	outside, inside := db.Config, *db.Config
	db.Config = &inside
	markSession(db, sessionMark{tx: tx, open: &savepoint{statement: db.Statement, tx: tx, outside: outside}})
}

func endSavepoint(db *gorm.DB) {
	mark, _ := db.Plugins[pluginName].(sessionMark)
	s, ctx := mark.open, db.Statement.Context
	if s == nil || s.statement != db.Statement {
		return
	}
	db.Config = s.outside
	if db.Error == nil {
		_, err := s.tx.ExecContext(ctx, "RELEASE gormtx")
		if err == nil {
			return
		}
		_ = db.AddError(fmt.Errorf("release the savepoint of the write: %w", err))
	}
	for _, statement := range []string{"ROLLBACK TO gormtx", "RELEASE gormtx"} {
		if _, err := s.tx.ExecContext(context.WithoutCancel(ctx), statement); err != nil {
			_ = s.tx.Rollback() // the failed write must never be committed
			return
		}
	}
}
