package attempt

import (
	"hash/maphash"
	"sync"

	"github.com/semel-go/semel/internal/provider/twopass"
)

// maxStepTypes bounds the memory, because producers choose the types.
const maxStepTypes = 1000

// stepTypes holds the message types whose handlers have asked for a step: work that must run outside the
// transaction, see [Runner.handleAlone]. It is safe for concurrent use.
type stepTypes struct {
	// asked has all of them. The engine keeps them out of batches, because each would roll its batch back.
	asked *typeSet

	// prepared has the types that have reached a [handler.Prepared], whose step calls a provider. If middleware
	// afterwards skips that handler, the step's result stays unused. [Runner.hadNoEffect] looks for that case.
	prepared *typeSet
}

func newStepTypes() stepTypes { return stepTypes{asked: newTypeSet(), prepared: newTypeSet()} }

func (s stepTypes) add(messageType string, step twopass.Step) {
	// A Reservation is a step that does no work, and only makes the engine run the handler again. So it has no
	// result that could stay unused.
	if step != (twopass.Reservation{}) {
		s.prepared.add(messageType)
	}
	s.asked.add(messageType)
}

// MayAskForStep reports whether a message of this type has asked for a step. After too many such
// types it reports true for all.
func (r *Runner) MayAskForStep(messageType string) bool {
	return r.stepTypes.asked.mayHave(messageType)
}

// typeSet holds the hashes of up to maxStepTypes message types. It is safe for concurrent use.
type typeSet struct {
	seed maphash.Seed

	mu     sync.RWMutex // guards hashes
	hashes map[uint64]bool
}

func newTypeSet() *typeSet {
	return &typeSet{seed: maphash.MakeSeed(), hashes: make(map[uint64]bool)}
}

func (s *typeSet) add(messageType string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.hashes) < maxStepTypes {
		s.hashes[maphash.String(s.seed, messageType)] = true
	}
}

// mayHave reports whether the type was added. A full set reports true for all.
func (s *typeSet) mayHave(messageType string) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return len(s.hashes) == maxStepTypes || s.hashes[maphash.String(s.seed, messageType)]
}
