package inbox

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/inbox/internal/stored"
	"github.com/semel-go/semel/internal/pgscan"
)

const (
	blockedAfter      = 5 * time.Minute // also the interval between warnings about one key
	checkBlockedEvery = 10 * time.Second
	maxBlockedNamed   = 20
)

// BlockedKey is a key whose first message has been failing, postponed or parked for
// at least 5 minutes. With [Strict] and [ViaInbox] its later messages cannot run.
type BlockedKey struct {
	Key          string        // the key's bytes, which need not be text
	For          time.Duration // how long the key has been blocked
	Seq          int64         // of its first message, see [Record]
	DeadLetterID int64         // of that message if it is parked, otherwise 0
}

// BlockedKeys returns the 20 keys of a consumer that have been blocked longest, and
// the number of all blocked keys. It examines at most 10,000 messages of each kind:
// ready, delayed and parked. The result has no meaning for a consumer with [PerKey].
// q is a pool, a connection or a transaction.
func (s Store) BlockedKeys(ctx context.Context, q querier, consumer string) (oldest []BlockedKey, total int, err error) {
	rows, err := q.Query(ctx, s.tables().sql("blocked_keys"), dedup.ConsumerID(consumer), stored.Interval(blockedAfter), int64(maxLooked), int64(maxBlockedNamed))
	if err == nil {
		var k BlockedKey
		var key []byte
		var age float64
		_, err = pgx.ForEachRow(rows, []any{pgscan.Bytes(&key), &k.Seq, &k.DeadLetterID, &age, &total}, func() error {
			k.Key, k.For = string(key), seconds(age).Truncate(time.Second)
			oldest = append(oldest, k)
			return nil
		})
	}
	if err != nil {
		return nil, 0, fmt.Errorf("list the blocked keys of consumer %.64q: %w", consumer, err)
	}
	return oldest, total, nil
}

// blockedKeys is the result of the last check.
type blockedKeys struct {
	checked time.Time            // only the worker uses it
	warned  map[string]time.Time // likewise; by key

	mu     sync.Mutex // guards the fields below
	oldest []BlockedKey
	total  int
}

func (b *blockedKeys) snapshot() ([]BlockedKey, int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.oldest), b.total
}

// checkBlocked refreshes the blocked keys if that is due, and warns about them.
func (in *Inbox) checkBlocked(ctx context.Context) {
	b := &in.blocked
	if in.cfg.Ordering == PerKey || time.Since(b.checked) < checkBlockedEvery {
		return
	}
	timed, cancel := context.WithTimeout(ctx, in.cfg.StatementTimeout)
	defer cancel()
	oldest, total, err := in.store.BlockedKeys(timed, in.pool, in.consumer)
	b.checked = time.Now()
	if err != nil { // the worker reports an unavailable database
		in.cfg.Logger.DebugContext(ctx, "blocked keys not checked", slog.Any("error", err))
		return
	}
	warned := make(map[string]time.Time, len(oldest))
	for _, k := range oldest {
		if warned[k.Key] = b.warned[k.Key]; time.Since(warned[k.Key]) < blockedAfter {
			continue
		}
		warned[k.Key] = b.checked
		in.cfg.Logger.WarnContext(ctx, "key is blocked",
			slog.String("consumer", in.consumer), slog.String("key", result.Printable(k.Key)), slog.Duration("blocked_for", k.For),
			slog.Int64("seq", k.Seq), slog.Int64("dead_letter", k.DeadLetterID), slog.Int("blocked_keys", total))
	}
	b.warned = warned
	b.mu.Lock()
	defer b.mu.Unlock()
	b.oldest, b.total = oldest, total
}
