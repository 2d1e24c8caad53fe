package inbox

import (
	"cmp"
	"context"
	"log/slog"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/policy"
	"github.com/semel-go/semel/inbox/internal/result"
)

// report passes the action that follows an attempt to the counters, the log, the observer and the poller.
func (m *inflight) report(ctx context.Context, res result.Result, a policy.Action) {
	in := m.in
	in.reporter.countAction(ctx, &m.Item, a)
	if a.Stalled {
		m.countStall()
		m.reportStall(ctx, res, a)
	}
	if a.Note == policy.CommonFault && m.run != nil {
		m.run.interruptForStalls(ctx, a.Err)
	} else if a.Note != 0 {
		in.reporter.note(ctx, &m.Item, a)
	}
	if a.Letter != nil {
		in.reporter.deadLetter(context.WithoutCancel(ctx), &m.Item, a.Letter)
	}
	switch hasLeft := m.Row != nil && res.Outcome != handler.Stored; {
	case res.Readied && hasLeft:
		in.queue.WakeForSuccessor()
	case res.Readied:
		in.queue.WakeFor(m.Plan.Delay)
	}
}

// reportOutcome counts the outcome of a message.
func (m *inflight) reportOutcome(ctx context.Context, outcome handler.Outcome) {
	m.in.reporter.countOutcome(ctx, &m.Item, outcome)
	if outcome == handler.Stored {
		m.resetTooOld()
		m.warnOfLostPlace(ctx, cmp.Or(m.Plan.Err, errBehindStored))
	}
}

func (m *inflight) log() *slog.Logger { return m.in.reporter.logOf(&m.Item) }
