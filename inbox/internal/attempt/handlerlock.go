package attempt

import (
	"encoding/binary"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/tables/stored"
)

// handlerLock keeps two handlers of one key from running at the same time, in any process. A transaction
// takes this advisory lock just before its claim, so it holds no record or row while it waits.
//
// An ordered row does not wait for the lock if its key has an earlier row. It could not run anyway, and would
// occupy a worker until the running handler ends. It returns behind that row instead.
//
// It is not the lock of [stored.Table.QueueLock], which orders the rows of a key. So a running handler does
// not delay a caller that stores a message of its key.
type handlerLock struct {
	// seed makes the locks differ between consumers. The way they are computed must not change, because
	// processes of two releases run side by side.
	seed int64

	lockAll string // the SQL of queueAll
}

func newHandlerLock(cfg Config, lockAll string) handlerLock {
	id := dedup.HashID([]byte("inbox handler"), []byte(cfg.Schema), []byte(cfg.Consumer))
	return handlerLock{seed: int64(binary.BigEndian.Uint64(id[:8])), lockAll: lockAll}
}

// needsHandlerLock reports whether the item's transaction takes the [handlerLock]. One that stores the
// message or writes its dead letter does not.
func (it *Item) needsHandlerLock() bool {
	return it.Plan.Work == result.Handle && len(it.Message.Key) > 0
}

func (l handlerLock) number(it *Item) int64 { return l.seed ^ stored.KeyHash(it.Message.Key).Int64 }

// queueAll queues the locks of many messages. It sorts them, so that two batches cannot deadlock on them.
func (l handlerLock) queueAll(b *pgx.Batch, parts []part) {
	var numbers []int64
	for i := range parts {
		if it := parts[i].Item; it.needsHandlerLock() {
			numbers = append(slices.Grow(numbers, len(parts)-i), l.number(it))
		}
	}
	if len(numbers) > 0 {
		slices.Sort(numbers)
		b.Queue(l.lockAll, numbers)
	}
}
