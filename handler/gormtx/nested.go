package gormtx

import (
	"strings"

	"gorm.io/gorm"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/txscope"
)

// Within a transaction, GORM's Transaction and CreateInBatches undo their writes with a savepoint of their own.
// The AfterCommit callbacks of those writes must not run either. GORM reports such a rollback only through the
// statements that its driver sends, so a callback reads those.

// nestedTransactions has, for each savepoint that a session has set by name, a copy of the cause at that time.
type nestedTransactions map[string]handler.Cause

// followNestedTransactions runs after each Exec.
func followNestedTransactions(db *gorm.DB) {
	mark, _ := db.Plugins[pluginName].(sessionMark)
	cause := handler.CauseFrom(db.Statement.Context)
	if mark.nested == nil || cause == nil || db.Error != nil || db.DryRun {
		return
	}
	statement := db.Statement.SQL.String()
	if name, ok := strings.CutPrefix(statement, "SAVEPOINT "); ok {
		mark.nested[name] = *cause
	}
	if name, ok := strings.CutPrefix(statement, "ROLLBACK TO "); ok {
		if before, ok := mark.nested[strings.TrimPrefix(name, "SAVEPOINT ")]; ok {
			txscope.RestoreCallbacks(cause, before)
		}
	}
}
