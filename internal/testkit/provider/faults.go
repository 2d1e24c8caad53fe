package provider

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// Fault is a failure injected into a request.
type Fault string

// The random faults. All but the first two create the invoice.
const (
	ResetBefore Fault = "reset-before" // the connection is reset, nothing was done
	Unavailable Fault = "unavailable"  // 503, nothing was done

	ResetAfter   Fault = "reset-after"   // the connection is reset after the work
	Silent       Fault = "silent"        // the work is done without a response: a timeout
	Late         Fault = "late"          // the work is done after Faults.LateBy, when the client has given up
	ErrorAfter   Fault = "error-after"   // 500 after the work
	AnswerTwice  Fault = "answer-twice"  // the response is sent twice
	GarbageAfter Fault = "garbage-after" // invalid bytes follow the response
	Die          Fault = "die"           // the process kills itself after the work
)

// Deterministic faults that apply to every request. No invoice is created.
const (
	Maintenance  Fault = "maintenance"  // 503 with Retry-After
	Unauthorized Fault = "unauthorized" // 401
	RateLimited  Fault = "rate-limited" // 429 with Retry-After
)

// AllFaults returns the random faults.
func AllFaults() []Fault {
	return []Fault{ResetBefore, Unavailable, ResetAfter, Silent, Late, ErrorAfter, AnswerTwice, GarbageAfter, Die}
}

// Faults configures fault injection. Queries are only affected by faults that
// occur before the work.
type Faults struct {
	// Script lists the faults of the next calls, one per call. "" means no
	// fault. Chance applies after the script ends.
	Script []Fault `json:"script,omitempty"`

	// Chance is the probability of each fault per call. The sum must not exceed
	// 1.
	Chance map[Fault]float64 `json:"chance,omitempty"`

	// LateBy is the delay of the fault [Late].
	LateBy time.Duration `json:"late_by,omitempty"`

	// Until is the end of the maintenance window. Earlier requests get status
	// 503 with Retry-After.
	Until time.Time `json:"until,omitzero"`

	// Secret, if set, is the required bearer token. Requests without it get
	// status 401.
	Secret string `json:"secret,omitempty"`
}

func (f Faults) validate() error {
	sum := 0.0
	for fault, chance := range f.Chance {
		if !slices.Contains(AllFaults(), fault) {
			return fmt.Errorf("unknown fault %q: use one of %v", fault, AllFaults())
		}
		if chance < 0 || chance > 1 {
			return fmt.Errorf("the chance of %s is %g: it must be between 0 and 1", fault, chance)
		}
		sum += chance
	}
	if sum > 1 {
		return fmt.Errorf("the fault chances sum to %g: the sum must be at most 1", sum)
	}
	for _, fault := range f.Script {
		if fault != "" && !slices.Contains(AllFaults(), fault) {
			return fmt.Errorf("unknown fault %q: use one of %v", fault, AllFaults())
		}
	}
	if f.LateBy < 0 {
		return fmt.Errorf("the delay of late work is %s: it must not be negative", f.LateBy)
	}
	return nil
}

// next returns the fault of the next call.
func (f *Faults) next(random *rand.Rand) Fault {
	if len(f.Script) > 0 {
		fault := f.Script[0]
		f.Script = f.Script[1:]
		return fault
	}
	return f.draw(random, AllFaults())
}

// draw draws one of these faults, or none.
func (f *Faults) draw(random *rand.Rand, receiptsFor []Fault) Fault {
	drawn := random.Float64()
	for _, fault := range receiptsFor {
		if drawn < f.Chance[fault] {
			return fault
		}
		drawn -= f.Chance[fault]
	}
	return ""
}
