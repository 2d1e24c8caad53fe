package primary

import (
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

// closeTimeout is how long a server may take to end a broken connection.
const closeTimeout = 250 * time.Millisecond

// Release returns a connection to its pool.
//
// After a timeout, pgx waits 15 seconds for the server to end the connection. Meanwhile the
// connection keeps its place in the pool. So a former primary that no longer answers could keep the
// pool from reaching the new one. After closeTimeout, Release therefore takes such a connection out
// of the pool.
func Release(conn *pgxpool.Conn) {
	if pg := conn.Conn().PgConn(); pg.IsClosed() {
		select {
		case <-pg.CleanupDone():
		case <-time.After(closeTimeout):
			conn.Hijack() // pgx still closes it
		}
	}
	conn.Release()
}
