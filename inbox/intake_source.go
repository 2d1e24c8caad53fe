package inbox

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/policy"
	"github.com/semel-go/semel/internal/pace"
	"github.com/semel-go/semel/internal/tables/activity"
)

// Two faults pause only the source that meets them: many messages in a row fail although the database is
// available ("stall"), or many in a row are too old. [intake] lists all causes of a pause.

// interruptions is the state of the interruptions that concern one source only.
type interruptions struct {
	// tooOld counts the expired messages that the source has delivered in a row.
	tooOld atomic.Int64

	// halted reports that too many of them have paused the source until the run ends.
	halted atomic.Bool

	// byStall reports that the source is paused because many messages stall, or was a moment ago.
	byStall atomic.Bool

	// stallLog limits the warnings about single stalled messages.
	stallLog pace.Throttle
}

// interruptForStalls pauses the source until a message is handled, at most for the policy's StallAge, which
// is [policy.MinStallAge] except in tests. The messages in this process keep trying.
func (r *run) interruptForStalls(ctx context.Context, cause error) {
	if r.interruptions.byStall.Swap(true) {
		return
	}
	in, began, handled := r.in, time.Now(), r.in.reporter.counters.handled()
	r.helpers.Go(func() {
		end := in.intake.begin(ctx, interruption{kind: activity.Stalled, cause: cause, logBegin: func() {
			in.log().ErrorContext(ctx, "many consecutive messages failed although the database is reachable: intake paused until one succeeds, for at most 2 minutes", slog.Any("error", cause))
		}})
		resume := in.intake.monitor.Interrupt(&r.source)
		for in.reporter.counters.handled() == handled && time.Since(began) < in.policy.StallAge {
			if !pace.Sleep(in.cfg.QuickMaxDelay, r.drain.ended) {
				break
			}
		}
		end(!isClosed(r.drain.ended))
		resume()

		// While byStall stays set, no new pause can begin. That gives new messages time to succeed, and so to
		// show that the fault does not affect all messages.
		pace.Sleep(in.cfg.OutageMaxDelay, r.drain.ended)
		r.interruptions.byStall.Store(false)
	})
}

// halt pauses the source until the run ends, after too many messages in a row were too old.
func (r *run) halt(ctx context.Context, cause error) {
	in := r.in
	in.dispatcher.Halt(r.intake)
	if r.interruptions.halted.Swap(true) {
		return
	}
	r.helpers.Go(func() {
		end := in.intake.begin(ctx, interruption{kind: activity.TooOld, cause: cause, logBegin: func() {
			in.log().ErrorContext(ctx, "many consecutive messages are older than the deduplication records: intake paused until restart; restore the offsets or set Config.TooOld to TooOldRun",
				slog.Int("in_a_row", policy.MaxTooOld), slog.Any("error", cause))
		}})
		defer end(false)
		resume := in.intake.monitor.Interrupt(&r.source)
		defer resume()

		// After Halt, the dispatcher lets no message of this source start another attempt. So a shutdown must
		// not wait for these messages.
		<-r.drain.begun
		r.giveUp()
		<-r.drain.ended
	})
}

// keepsRevoked reports whether a started message stays in this process although its source has revoked it.
// Some sources revoke their deliveries when they pause. If the outage of a gate ([Config.Gates]) has caused
// the pause, the engine needs such a message to test whether the gate has recovered.
func (r *run) keepsRevoked() bool {
	p, ok := r.source.Pauser.(handler.RecallingPauser)
	return ok && p.PauseRecalls() && r.in.intake.monitor.InterruptedByGate()
}
