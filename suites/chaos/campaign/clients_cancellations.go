package campaign

import (
	"fmt"

	"github.com/semel-go/semel/internal/testkit/provider"
	"github.com/semel-go/semel/suites/chaos/wire"
)

// isCancelledEarly reports whether the order of message n is cancelled before that message is stored.
// A wave has at most one such order, and the types of messages take turns.
func isCancelledEarly(n int) bool { return n%callWave == n/callWave%4 && !wire.IsUnconditional(n) }

// Cancellations counts the cancelled orders whose handler has run.
type Cancellations struct {
	// LeftOut counts those without a call, and TooLate those whose handler got an invoice.
	LeftOut, TooLate int
}

// countCancellations requires that only cancelled orders have lost their call.
func countCancellations(t *Tally, receipts []receipt, cancelled map[string]bool) (c Cancellations) {
	for _, r := range receipts {
		switch {
		case r.isLeftOut() && !cancelled[r.Number]:
			t.Lost++
			t.note("lost: the call of %s was left out, and its order is not cancelled", r.Message)
		case r.isLeftOut():
			c.LeftOut++
		case cancelled[r.Number]:
			c.TooLate++
		}
	}
	return c
}

// countNeedless requires that an order that was cancelled early has no invoice.
func countNeedless(t *Tally, sent int, entries []provider.Entry) {
	early := map[string]bool{}
	for n := range sent {
		early[numberOf(n)] = isCancelledEarly(n)
	}
	for _, e := range entries {
		if e.Kind == provider.Made && early[e.Number] {
			t.Doubled++
			t.note("an invoice for an order that was cancelled before its message: %q", e.Number)
		}
	}
}

// settingsErr reports a run that has proved nothing about StepIf or Login.
func (r *Result) settingsErr() error {
	if r.Cancellations.LeftOut == 0 || r.Cancellations.TooLate == 0 || r.Revoked == 0 {
		return fmt.Errorf("the run must meet both kinds of cancellation, and a revoked token:%s", r.settingsNumbers())
	}
	return nil
}

func (r *Result) settingsNumbers() string {
	if r.Cancellations == (Cancellations{}) && r.Revoked == 0 {
		return ""
	}
	return fmt.Sprintf(" left_out=%d too_late=%d revoked=%d", r.Cancellations.LeftOut, r.Cancellations.TooLate, r.Revoked)
}
