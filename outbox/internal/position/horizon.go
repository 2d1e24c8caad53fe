package position

import (
	"maps"
	"math"
	"slices"
	"strings"
)

// NoRewind is the result of [Horizon.Move] when no cursor must go back.
const NoRewind = math.MaxInt64

// Horizon limits how far the reader may read, and tracks where events may still
// appear at positions that it has passed.
//
// An event gets its seq, a number from the outbox's sequence, before its transaction commits. So it
// can appear after the reader has passed that seq. The next event of its aggregate may follow
// immediately and must not be published first. So the reader tracks the transactions that may hold
// a passed seq, and rewinds when one ends.
//
// [Horizon.Move] updates the list of those transactions. A transaction that begins to write after the last
// Move is not on the list, and the reader could pass its event unnoticed. So the reader ignores all seqs
// that were assigned after the last Move.
//
// A transaction on the list may also commit just before a read. If it wrote the seqs 5 and 9, and the
// reader continues after 7, the read finds 9 without 5. So whenever [Horizon.Straddles] reports that risk,
// the reader calls Move again before it accepts the read.
type Horizon struct {
	last int64

	// writers has the open transactions that write to the outbox, by their virtual transaction ids from
	// pg_locks. Each may hold any seq above its value in the map.
	writers map[string]int64
}

// Last returns the highest seq that may be read.
func (h *Horizon) Last() int64 { return h.last }

// Writers returns the transactions that were open at the last [Horizon.Move].
func (h *Horizon) Writers() []string { return slices.Collect(maps.Keys(h.writers)) }

// IsOpen reports whether a transaction was open at the last [Horizon.Move].
func (h *Horizon) IsOpen(writer string) bool {
	_, open := h.writers[writer]
	return open
}

// Move records the last assigned seq and the open transactions that may hold
// seqs up to it. It returns the seq after which new events may have appeared.
func (h *Horizon) Move(last int64, writers []string) (rewindTo int64) {
	rewindTo = NoRewind
	if last < h.last { // The sequence was lowered, and assigns its seqs again.
		rewindTo, h.last, h.writers = 0, 0, nil
	}
	running := make(map[string]int64, len(writers))
	for _, w := range writers {
		from, known := h.writers[w]
		switch {
		case strings.HasPrefix(w, "-1/"):
			// Such an id belongs to a prepared transaction (PREPARE TRANSACTION). It wrote its events
			// under another id, so the map does not tell when it began, and it may hold any seq.
			from = 0
		case !known: // It began to write after the last Move.
			from = h.last
		}
		running[w] = from
	}

	// Each transaction that has ended may have committed events behind the reader.
	for w, from := range h.writers {
		if _, ok := running[w]; !ok {
			rewindTo = min(rewindTo, from)
		}
	}
	h.last, h.writers = last, running
	return rewindTo
}

// Straddles reports whether a transaction that has not ended may have drawn
// seqs on both sides of this one.
func (h *Horizon) Straddles(seq int64) bool {
	for _, from := range h.writers {
		if from < seq {
			return true
		}
	}
	return false
}
