package attempt

import (
	"hash/maphash"
	"sync"

	"github.com/semel-go/semel/internal/provider/twopass"
)

// maxStepTypes bounds the memory, because producers choose the types.
const maxStepTypes = 1000

// stepTypes holds the message types that have asked for a step. The engine keeps them out of
// batches, because each would roll its batch back. It is safe for concurrent use.
type stepTypes struct {
	seed maphash.Seed

	mu sync.RWMutex // guards prepared

	// prepared has the hash of each type. Its value is false if the type has asked only for a [twopass.Reservation].
	prepared map[uint64]bool
}

func newStepTypes() *stepTypes {
	return &stepTypes{seed: maphash.MakeSeed(), prepared: make(map[uint64]bool)}
}

func (s *stepTypes) add(messageType string, step twopass.Step) {
	hash := maphash.String(s.seed, messageType)
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.prepared) < maxStepTypes {
		s.prepared[hash] = s.prepared[hash] || step != twopass.Reservation{}
	}
}

// find reports whether a type has asked for a step, and whether a [handler.Prepared] did so.
// After too many types, both are true for all.
func (s *stepTypes) find(messageType string) (asked, prepared bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if len(s.prepared) == maxStepTypes {
		return true, true
	}
	prepared, asked = s.prepared[maphash.String(s.seed, messageType)]
	return asked, prepared
}

// MayAskForStep reports whether a message of this type has asked for a step. After too many such
// types it reports true for all.
func (r *Runner) MayAskForStep(messageType string) bool {
	asked, _ := r.stepTypes.find(messageType)
	return asked
}
