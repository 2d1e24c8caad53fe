package attempt

import (
	"encoding/binary"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/inbox/internal/result"
)

// serialLock keeps the stored messages of a serial consumer from running beside any of its other
// handlers. A broker gives a partition or a queue to one process, but every process takes replays and
// timers. So a stored message takes this advisory lock exclusively. Deliveries share it, because a plain
// consumer loop without Semel also runs them on several processes at once.
//
// It is the transaction's first lock, so a message that waits for it holds nothing that a handler could
// need.
type serialLock struct {
	sql string

	// number identifies the advisory lock. The way it is computed must not change, because processes of two
	// releases run side by side.
	number int64

	// wait is the lock timeout, and is longer than a handler may run. With a shorter one, a replay would
	// lose its place in PostgreSQL's lock queue again and again, and slow deliveries could starve it.
	wait time.Duration
}

// newSerialLock returns nil unless the consumer is serial.
func newSerialLock(cfg Config, sql string) *serialLock {
	if !cfg.Serial {
		return nil
	}
	id := dedup.HashID([]byte("inbox serial"), []byte(cfg.Schema), []byte(cfg.Consumer))
	return &serialLock{sql: sql, number: int64(binary.BigEndian.Uint64(id[:8])), wait: cfg.HandlerTimeout + cfg.WatchdogGrace}
}

// guards reports whether the item's transaction takes the lock. Only a transaction that runs the handler
// does, and not one that stores the message or writes its dead letter. A nil lock guards none.
func (l *serialLock) guards(it *Item) bool { return l != nil && it.Plan.Work == result.Handle }

// queue adds the statement that takes the lock to b, if the lock guards the item. Only a stored message has a
// Row, so that argument chooses between the exclusive and the shared lock.
func (l *serialLock) queue(b *pgx.Batch, it *Item) {
	if l.guards(it) {
		b.Queue(l.sql, l.number, it.Row != nil, strconv.FormatInt(l.wait.Milliseconds(), 10))
	}
}
