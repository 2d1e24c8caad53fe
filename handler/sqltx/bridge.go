package sqltx

import (
	"context"
	"database/sql"
	"database/sql/driver"

	"github.com/jackc/pgx/v5"
)

// bridge makes a *sql.Tx of a pgx.Tx, for one call of a handler at a time. It is used again,
// because opening a *sql.DB costs as much as a round trip. An unused one needs no cleanup.
type bridge struct {
	conn    conn
	sqlConn *sql.Conn

	lifetime context.Context //nolint:containedctx // of its transactions
	abandon  context.CancelFunc
}

func (b *bridge) open(ctx context.Context, tx pgx.Tx) (_ *sql.Tx, err error) {
	if b.sqlConn == nil {
		b.lifetime, b.abandon = context.WithCancel(context.Background())
		db := sql.OpenDB(b)
		b.sqlConn, err = db.Conn(b.lifetime) //nolint:contextcheck // it outlives the handler
		_ = db.Close()                       // ends its goroutine; a connection in use stays open
		if err != nil {
			return nil, err
		}
	}
	b.conn.attach(ctx, tx)
	return b.sqlConn.BeginTx(b.lifetime, nil) //nolint:contextcheck // close ends it
}

// close ends tx, and reports whether the bridge can be used again.
func (b *bridge) close(tx *sql.Tx) bool {
	// Rollback could block forever after a panic, or on rows that were scanned into sql.RawBytes.
	// Cancellation releases tx in the background.
	if locked := b.conn.detach(); locked || b.conn.refused.Load() {
		b.abandon()
		return false
	}
	// It waits for the calls of other goroutines, and then database/sql rejects all further ones.
	return tx.Rollback() == nil
}

// Connect implements [driver.Connector].
func (b *bridge) Connect(context.Context) (driver.Conn, error) { return &b.conn, nil }

// Driver implements [driver.Connector].
func (b *bridge) Driver() driver.Driver { return b }

// Open implements [driver.Driver].
func (b *bridge) Open(string) (driver.Conn, error) { return &b.conn, nil }
