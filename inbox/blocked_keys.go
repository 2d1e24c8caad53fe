package inbox

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/tables/blockedkeys"
)

const (
	// blockedAfter is the time after which a key counts as blocked. It is also the interval between two
	// warnings about one key.
	blockedAfter = blockedkeys.After

	checkBlockedEvery = 10 * time.Second
)

// BlockedKey describes a key whose first message has been failing, postponed or a dead letter for
// at least 5 minutes. With [Strict] and [ViaInbox], later messages with that key cannot run. A key
// counts as blocked immediately if a message is waiting behind its dead letter, or if 10,000
// messages are waiting behind a failing message.
//
// Those messages wait from the first failure on, and "semel inbox list -state behind" shows them
// immediately. [Stats.BlockedKeys], "semel doctor" and a warning that is logged every 5 minutes
// list the 20 blocked keys that hold up the most messages. A consumer looks for them every 10 s.
//
// A mismatch dead letter does not block its key. A key is not blocked if it only has a
// backlog without errors, or if it waits for an open breaker or a rate limit.
type BlockedKey struct {
	Key          string        // the key's bytes, which need not be text
	For          time.Duration // how long the key has been blocked
	Seq          int64         // of its first message, as semel inbox list shows it
	DeadLetterID int64         // of that message if it is parked, otherwise 0
}

// blockedKeys keeps the result of the last [Inbox.checkBlocked], for [Inbox.Stats].
type blockedKeys struct {
	// checked is the time of the last check, and warned that of the last warning about each
	// key. Only the poller uses them, so they need no lock.
	checked time.Time
	warned  map[string]time.Time

	mu    sync.Mutex // guards the fields below
	worst []BlockedKey
	total int
}

func (b *blockedKeys) snapshot() ([]BlockedKey, int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.worst), b.total
}

func (b *blockedKeys) set(worst []BlockedKey, total int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.worst, b.total = worst, total
}

// checkBlocked refreshes the blocked keys if that is due, and warns about them.
func (in *Inbox) checkBlocked(ctx context.Context) {
	b := &in.blocked
	if !in.isOrdered() {
		b.set(nil, 0) // an adopted ordering may have ended
		return
	}
	if time.Since(b.checked) < checkBlockedEvery {
		return
	}
	timed, cancel := context.WithTimeout(ctx, in.cfg.StatementTimeout)
	defer cancel()
	found, total, err := in.tables.operator.BlockedKeys(timed, in.watched, in.consumer)
	b.checked = time.Now()
	if err != nil { // the poller reports an unavailable database
		in.cfg.Logger.DebugContext(ctx, "could not check for blocked keys", slog.Any("error", err))
		return
	}

	// The map is built anew, so that it forgets the keys that are no longer listed.
	warned := make(map[string]time.Time, len(found))
	var worst []BlockedKey
	for _, k := range found {
		worst = append(worst, BlockedKey{Key: k.Key, For: k.For, Seq: k.Seq, DeadLetterID: k.DeadLetterID})
		warned[k.Key] = b.warned[k.Key]
		if time.Since(warned[k.Key]) < blockedAfter {
			continue
		}
		warned[k.Key] = b.checked
		in.cfg.Logger.WarnContext(ctx, "key is blocked",
			slog.String("consumer", in.consumer), slog.String("key", msgrow.Printable(k.Key)), slog.Duration("blocked_for", k.For),
			slog.Int64("seq", k.Seq), slog.Int64("dead_letter", k.DeadLetterID), slog.Int("blocked_keys", total))
	}
	b.warned = warned
	b.set(worst, total)
}
