package stored

// The rows of one key run one at a time, and a poll takes the oldest rows first. So the backlog of one key would
// keep every later key waiting, although workers are idle. Such a key is crowded. A poll passes over the rows of
// crowded keys, and asks for the next rows of each in a further statement of the same round trip. Passing
// over many rows is expensive, so the [cursor] soon lets the polls begin after them.
//
// The poller decides which keys of the inbox are crowded, because only it knows the rows that it holds. The
// keys with many due timers are crowded in the same way, and [Table.MoveDueTimers] finds those itself.

const (
	// A key's timers are crowded if it has at least crowdedTimers of the next timersAhead that are due.
	// That holds for at most maxCrowdedTimerKeys, and each poll moves timersPerKey of each.
	crowdedTimers, timersAhead = 4, 32
	maxCrowdedTimerKeys        = 16
	timersPerKey               = 16
)

// CrowdedKeys holds the crowded keys of the inbox by their hash.
type CrowdedKeys map[int64]*CrowdedKey

// CrowdedKey is the state of a crowded key between polls.
type CrowdedKey struct {
	// Room is the number of rows that the next poll may take. It may be 0.
	Room int

	// IsDrained reports that the last poll with Room has taken all ready rows of the key.
	IsDrained bool

	// after is the seq after which the next poll searches. It is to the key's index what the floor of the
	// [cursor] is to that of the ready times: it passes over rows that are gone or delayed. So it also
	// returns to 0 whenever a poll reads from the start.
	after int64
}

// advance records the rows that a poll has taken. Only a long writer can still commit a row up to safeSeq.
func (k *CrowdedKey) advance(taken []*Row, maxBytes int, safeSeq int64) {
	k.IsDrained = !FillsPoll(taken, k.Room, maxBytes)
	if len(taken) > 0 {
		k.after = min(taken[len(taken)-1].Seq, safeSeq)
	}
}

// returnTo makes the next poll search the rows of long writers that have ended.
func (k *CrowdedKey) returnTo(ended longWriters) {
	for _, w := range ended {
		k.after = min(k.after, w.seq)
	}
}

// FillsPoll reports whether a limit of n rows or of maxBytes may have kept a poll from taking more than these.
// The size of the next row is unknown, so half of maxBytes counts.
func FillsPoll(taken []*Row, n, maxBytes int) bool {
	var bytes int
	for _, row := range taken {
		bytes += row.Size
	}
	return len(taken) == n || 2*bytes > maxBytes
}
