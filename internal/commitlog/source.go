// Package commitlog connects a relay, which publishes the outbox's events, with the engine of package
// outbox/replication, which finds new events in PostgreSQL's write-ahead log ("the log").
// This package keeps the replication protocol out of package outbox.
package commitlog

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

// Source is the outbox that an engine follows, and the feed for its commits.
type Source struct {
	Pool   *pgxpool.Pool
	Schema string

	// Timeout limits one statement.
	Timeout time.Duration

	Logger *slog.Logger
	Feed   *Feed
}

// Commit is a committed transaction that wrote events. Other sessions may not
// see it yet.
type Commit struct {
	XID    uint32 // the id of the transaction
	Events []Event
}

// Event identifies a row of the outbox.
type Event struct {
	ID    [16]byte
	Shard int16
}

// Shard returns the shard of an aggregate: one of the 256 sets that the relays divide among themselves.
// It computes the outbox's column shard as the SQL function shard does, for names in UTF-8. The engine
// cannot read that column from the log, which omits generated columns.
func Shard(aggregateType, aggregateID []byte) int16 {
	text := make([]byte, 0, 128)
	for _, part := range [...][]byte{aggregateType, aggregateID} {
		text = append(binary.BigEndian.AppendUint32(text, uint32(len(part))), part...)
	}
	return int16(sha256.Sum256(text)[0])
}

// Publication returns the name of a schema's publication for logical replication. The names of the
// replication slots begin with that name. The schema is hashed, so that any schema gives a valid slot
// name.
func Publication(schema string) string {
	sum := sha256.Sum256([]byte(schema))
	return "semel_relay_" + hex.EncodeToString(sum[:8])
}
