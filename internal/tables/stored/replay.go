package stored

import (
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/postgres/pgscan"
)

// Replay is the message of a dead letter that returns to the inbox.
type Replay struct {
	ID       dedup.ID
	LetterID int64
	Key      []byte

	// Row, if set, receives the seq of the row, the value that identifies this replay, and whether the message
	// is routed. Only the first replay in a call of [Table.QueueReplays] may set it.
	Row *Row
}

// Lease reserves rows for an owner. The zero value reserves nothing.
type Lease struct {
	Owner pgtype.UUID
	For   time.Duration
}

// QueueReplays queues the insert or unparking of the rows of dead letters, in their order.
// The caller holds the locks of their keys.
func (t *Table) QueueReplays(b *pgx.Batch, replays []Replay, lease Lease) {
	for len(replays) > 0 {
		// A statement cannot see its own rows, so a repeated key starts the next one.
		n := untilRepeatedKey(replays)
		t.queueEnqueue(b, replays[:n], lease)
		replays = replays[n:]
	}
}

// untilRepeatedKey returns the number of leading replays among which no key occurs twice.
func untilRepeatedKey(replays []Replay) int {
	seen := map[pgtype.Int8]bool{}
	for i, r := range replays {
		key := KeyHash(r.Key)
		if key.Valid && seen[key] {
			return i
		}
		seen[key] = true
	}
	return len(replays)
}

func (t *Table) queueEnqueue(b *pgx.Batch, replays []Replay, lease Lease) {
	n := len(replays)
	ids, hashes, keys, letters := make([]dedup.ID, n), make([]pgtype.Int8, n), make([][]byte, n), make([]int64, n)
	for i, r := range replays {
		ids[i], hashes[i], keys[i], letters[i] = r.ID, KeyHash(r.Key), r.Key, r.LetterID
	}
	q := b.Queue(t.sql("enqueue"), t.consumer, UUIDs(ids), hashes, keys, letters, lease.Owner, Interval(lease.For))
	if r := replays[0].Row; r != nil {
		q.QueryRow(func(row pgx.Row) error { return row.Scan(&r.Seq, pgscan.Bytes(&r.storedAt), &r.wasRouted) })
	}
}

// QueueDecision queues the change of dead letters from one of some states to another.
// The statement's row count is the number of letters that changed.
func (t *Table) QueueDecision(b *pgx.Batch, letterIDs []int64, to dlq.State, by string, from ...dlq.State) *pgx.QueuedQuery {
	states := make([]string, len(from))
	for i := range from {
		states[i] = string(from[i])
	}
	return b.Queue(t.sql("decide_letters"), letterIDs, string(to), by, states)
}
