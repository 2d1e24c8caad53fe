// Package durable waits until a synchronous standby has the rows that a caller has read.
//
// PostgreSQL commits locally first, and then waits for the standby. If that wait is interrupted, the
// commit becomes visible although a failover would remove it. So a visible row proves nothing. A later
// commit that has waited for the standby proves all earlier ones, because the write-ahead log is
// replicated in order.
//
// A caller reads its [Server] together with its rows, and passes it to [Barrier.Wait]
// before it acknowledges or publishes. A caller that writes ends with [Commit] instead.
package durable

import (
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/postgres/pgscan"
)

// hasStandby is the SQL condition under which commits wait for a standby.
const hasStandby = `pg_catalog.current_setting('synchronous_standby_names') <> ''`

// Columns is the SQL of the two columns that fill a [Server]. Scan them into [Server.Targets].
// The time is sent in its binary form, because its text depends on the session's DateStyle.
const Columns = `pg_catalog.timestamptz_send(pg_catalog.pg_postmaster_start_time()), ` + hasStandby

// ForceWait is a statement that makes the COMMIT of its transaction wait for the standby,
// if there is one. Without it, only a transaction that has written to the write-ahead log waits.
//
// The statement writes a logical message to that log, which needs no table and no grant. The exception
// rolls the message back, because Debezium would publish it, or stall for lack of its topic.
const ForceWait = `DO $$ BEGIN
	IF ` + hasStandby + ` THEN
		PERFORM pg_catalog.pg_logical_emit_message(true, 'semel', '');
		RAISE EXCEPTION 'undo the message';
	END IF;
EXCEPTION WHEN raise_exception THEN NULL;
END $$`

// Server describes the server that answered a read. It must come from the
// transaction of that read, because a pooler can send the next one to another server.
type Server struct {
	// Started tells servers apart. It also changes with a restart.
	Started time.Time

	// Table identifies the file of processed_messages, and so differs between two databases of one server.
	// It also changes with TRUNCATE and VACUUM FULL. It is 0 unless the query uses states/server.sql of
	// package sqlfiles in place of the first of [Columns].
	Table int64

	// Standby is set if synchronous_standby_names is not empty.
	Standby bool
}

// Queue adds the statement that fills s to a batch.
func Queue(b *pgx.Batch, s *Server) {
	b.Queue(`SELECT ` + Columns).QueryRow(func(row pgx.Row) error { return row.Scan(s.Targets()...) })
}

// Targets returns the scan targets of a row that ends with [Columns]. The caller passes the
// targets of the row's other columns as leading.
func (s *Server) Targets(leading ...any) []any {
	return append(leading, identityTarget{s}, &s.Standby)
}

// identityTarget scans the first of [Columns] into Started and Table.
type identityTarget struct{ to *Server }

func (t identityTarget) ScanText(text pgtype.Text) error { return pgscan.BytesFromText(t, text) }

func (t identityTarget) ScanBytes(src []byte) (err error) {
	t.to.Started, t.to.Table, err = pgscan.Stamp(src)
	return err
}

// Is reports whether both reads saw the same server, without a restart between them.
// If both have set [Server.Table], it must be the same too.
func (s Server) Is(other Server) bool {
	return s.Started.Equal(other.Started) && (s.Table == other.Table || s.Table == 0 || other.Table == 0)
}
