package gormtx_test

import (
	"database/sql"
	"fmt"

	"github.com/jackc/pgx/v5"
	"gorm.io/gorm"
	"gorm.io/gorm/callbacks"
	"gorm.io/gorm/clause"
	"gorm.io/gorm/logger"
	"gorm.io/gorm/schema"
)

// dialector is as much of a driver for PostgreSQL as these tests need. With GORM's own driver, go.mod would
// raise the version that users have. The tests in examples/integrations/orm use that driver.
type dialector struct{ pool *sql.DB }

func (d dialector) Initialize(db *gorm.DB) error {
	callbacks.RegisterDefaultCallbacks(db, &callbacks.Config{})
	db.ConnPool = d.pool
	return nil
}

func (dialector) Name() string                                   { return "postgres" }
func (dialector) Migrator(*gorm.DB) gorm.Migrator                { return nil }
func (dialector) DataTypeOf(*schema.Field) string                { return "" }
func (dialector) DefaultValueOf(*schema.Field) clause.Expression { return clause.Expr{SQL: "DEFAULT"} }

func (dialector) BindVarTo(w clause.Writer, stmt *gorm.Statement, _ any) {
	_, _ = w.WriteString(fmt.Sprint("$", len(stmt.Vars)))
}

func (dialector) QuoteTo(w clause.Writer, name string) {
	_, _ = w.WriteString(pgx.Identifier{name}.Sanitize())
}

func (dialector) Explain(query string, vars ...any) string {
	return logger.ExplainSQL(query, nil, `'`, vars...)
}

func (dialector) SavePoint(tx *gorm.DB, name string) error {
	return tx.Exec("SAVEPOINT " + name).Error
}

func (dialector) RollbackTo(tx *gorm.DB, name string) error {
	return tx.Exec("ROLLBACK TO " + name).Error
}
