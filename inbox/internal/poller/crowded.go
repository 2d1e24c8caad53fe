package poller

import (
	"slices"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/tables/stored"
)

const (
	// minCrowdedKeys is the number of keys that may be crowded at once, unless there are more workers.
	minCrowdedKeys = 8

	// keyAhead is the number of rows that the poller prefetches of a crowded key, unless WorkAhead is lower.
	keyAhead = 16

	// bytesShares divides MaxInFlightBytes. A key holds up to two shares, so seven stuck keys still leave room.
	bytesShares = 2 * minCrowdedKeys
)

// crowdedKeys keeps the backlog of a few keys from filling the poller, which would stop all other keys.
// It does no I/O.
//
// A key becomes crowded if it holds its share of WorkAhead while the poller is nearly full, or if it holds its
// share of the bytes. Its rows then do not count towards WorkAhead. The polls pass over them, and take only a
// few at a time, as package stored describes. That ends when the key has no backlog left.
//
// The number of crowded keys has a limit. If more keys have a backlog, no worker is idle.
type crowdedKeys struct {
	keys stored.CrowdedKeys

	maxKeys, workAhead    int
	rowsShare, bytesShare int
}

func newCrowdedKeys(cfg *Config) crowdedKeys {
	if cfg.Serial { // no row may pass one of another key
		return crowdedKeys{workAhead: cfg.WorkAhead, bytesShare: cfg.MaxInFlightBytes}
	}
	maxKeys := max(cfg.Workers, minCrowdedKeys)
	return crowdedKeys{
		keys: stored.CrowdedKeys{}, maxKeys: maxKeys, workAhead: cfg.WorkAhead,
		rowsShare: max(cfg.WorkAhead/maxKeys, 2), bytesShare: max(cfg.MaxInFlightBytes/bytesShares, 1),
	}
}

// load is what the poller holds of one key.
type load struct{ rows, bytes int }

func loadsOf(held map[dedup.ID]*stored.Row) map[int64]load {
	loads := make(map[int64]load, len(held))
	for _, row := range held {
		if l := loads[row.Key.Int64]; row.Key.Valid {
			loads[row.Key.Int64] = load{l.rows + 1, l.bytes + row.Size}
		}
	}
	return loads
}

// plan sets the room of each crowded key, and returns that of all others together. A crowded key has room
// once half of its rows have finished. isKeyDue reports that such a key needs a poll: it probably has more rows,
// or it can make way for another key.
func (c *crowdedKeys) plan(held map[dedup.ID]*stored.Row) (room int, isKeyDue bool) {
	room = c.workAhead - len(held)
	if len(c.keys) == 0 {
		return max(room, 0), false
	}
	loads, ahead := loadsOf(held), min(keyAhead, c.workAhead)
	for hash, key := range c.keys {
		l := loads[hash]
		room += l.rows
		key.Room = 0
		if 2*l.rows <= ahead && 2*l.bytes <= c.bytesShare {
			key.Room = ahead - l.rows
			isKeyDue = isKeyDue || !key.IsDrained || c.isSmall(l)
		}
	}
	return max(room, 0), isKeyDue
}

// review follows a successful poll, and decides which keys are crowded from now on. It reports whether a key
// has ceased to be.
func (c *crowdedKeys) review(held map[dedup.ID]*stored.Row) (hasFreedKey bool) {
	loads, room := loadsOf(held), c.workAhead-len(held)
	for hash, key := range c.keys {
		// Only this very poll can show that the key is drained. The floor of the polls may have passed any row
		// that has arrived since an earlier one.
		l := loads[hash]
		if key.Room > 0 && key.IsDrained && c.isSmall(l) {
			delete(c.keys, hash)
			hasFreedKey = true
			continue
		}
		room += l.rows
	}
	isNearlyFull := room <= c.workAhead/4
	for hash, l := range loads {
		hasItsShare := isNearlyFull && l.rows >= c.rowsShare || l.bytes >= c.bytesShare
		if hasItsShare && c.keys[hash] == nil && len(c.keys) < c.maxKeys {
			c.keys[hash] = &stored.CrowdedKey{}
		}
	}
	return hasFreedKey
}

func (c *crowdedKeys) isSmall(l load) bool { return l.rows < c.rowsShare && l.bytes < c.bytesShare }

// without returns those of the rows that belong to no crowded key.
func (c *crowdedKeys) without(rows []*stored.Row) []*stored.Row {
	if len(c.keys) == 0 {
		return rows
	}
	return slices.DeleteFunc(slices.Clone(rows), func(row *stored.Row) bool { return row.Key.Valid && c.keys[row.Key.Int64] != nil })
}
