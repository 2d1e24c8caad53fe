package attempt

import (
	"sync"
	"time"
)

// mixedFor is how long after a change of variant the producer may still send several.
const mixedFor = time.Hour

// Variants remembers the payload shapes of recent messages. A record has no room for
// the shape: earlier releases compare its fingerprint, and users join on its text.
// The zero value is ready and safe for concurrent use.
type Variants struct {
	mu         sync.Mutex       // guards the fields below
	recent     map[uint16]shape // by the low bits of the fingerprint, which bounds the size
	last       string
	mixedUntil time.Time
}

type shape struct {
	fingerprint int64
	variant     string
}

func slot(fingerprint int64) uint16 { return uint16(fingerprint & 0x3fff) } //nolint:gosec // 14 bits

// Note gives id its variant and remembers it.
func (v *Variants) Note(id *Identity, variant string) {
	id.variant, id.variants = variant, v
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.recent == nil {
		v.recent = map[uint16]shape{}
	} else if variant != v.last {
		v.mixedUntil = time.Now().Add(mixedFor)
	}
	v.last, v.recent[slot(id.Fingerprint.Int64)] = variant, shape{id.Fingerprint.Int64, variant}
}

// otherShape reports whether a recorded fingerprint belongs to another variant than id.
// For an unknown fingerprint, it assumes so only while several variants arrive.
func (id *Identity) otherShape(recorded int64) (other, assumed bool) {
	v := id.variants
	if v == nil {
		return false, false
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if s, ok := v.recent[slot(recorded)]; ok && s.fingerprint == recorded {
		return s.variant != id.variant, false
	}
	mixed := time.Now().Before(v.mixedUntil)
	return mixed, mixed
}
