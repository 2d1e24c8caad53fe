package sqlxtx

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"

	"github.com/jmoiron/sqlx"
)

// sqlx keeps the settings of a Tx and the error of a Row in private fields, which only a sqlx.DB sets.
// So this file lets a copy of the user's sqlx.DB make those values, on a driver that reaches no server.

// adopt returns tx as if db had begun it. A sqlx.Tx that is built by hand would write "?" instead of "$1".
func adopt(db *sqlx.DB, tx *sql.Tx) *sqlx.Tx {
	standIn := onDriver(db, offline{})
	defer standIn.Close() //nolint:errcheck // the driver cannot fail
	adopted := standIn.MustBegin()
	_ = adopted.Rollback()
	adopted.Tx = tx
	return adopted
}

// onDriver returns a copy of db with another pool, which the caller must close.
func onDriver(db *sqlx.DB, d offline) *sqlx.DB {
	standIn := *db
	standIn.DB = sql.OpenDB(d)
	return &standIn
}

// offline is a driver, its connection and its transaction. If err is set, it cannot connect.
type offline struct{ err error }

func (d offline) Connect(context.Context) (driver.Conn, error) { return d, d.err }
func (offline) Driver() driver.Driver                          { return nil }
func (offline) Prepare(string) (driver.Stmt, error)            { return nil, errors.ErrUnsupported }
func (d offline) Begin() (driver.Tx, error)                    { return d, nil }
func (offline) Commit() error                                  { return nil }
func (offline) Rollback() error                                { return nil }
func (offline) Close() error                                   { return nil }
