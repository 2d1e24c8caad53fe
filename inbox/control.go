package inbox

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/pace"
)

// A semel.Service needs operations that are no part of the public API of [Inbox]. This file offers them
// through the internal package control.

// flushPoll is how often [Inbox.flush] asks the database whether messages are left.
const flushPoll = 20 * time.Millisecond

// controlled holds these operations. [Inbox] embeds it under this unexported name, so [control.Of] can reach
// them and users cannot.
type controlled = control.Handle[control.Inbox]

func (in *Inbox) newHandle() controlled {
	return control.NewHandle(control.Inbox{
		SharePermits:        in.runner.SharePermits,
		LimitTransactions:   in.limitTransactions,
		NeedPool:            func(size int) { in.poolNeeded = size },
		NoteNoSource:        func() { in.hasNoSource = true },
		NoteDefaultOrdering: in.noteDefaultOrdering,

		SetSchedule: in.scheduler.setSchedule,
		AdmitSource: in.admitSource,
		CheckSource: in.checkSource,
		Consume:     in.consumeOnly,
		Flush:       in.flush,
		EndStarts:   sync.OnceFunc(func() { close(in.startsEnded) }),
		EndDrain:    sync.OnceFunc(func() { close(in.drainEnded) }),

		AlarmRefused:    in.alarmRefused,
		AskRetention:    in.retention.Ask,
		NoteWebhook:     in.reporter.noteWebhook,
		RefusedWebhooks: in.reporter.noEffect.refusedWebhooks,
		Gates:           in.cfg.Gates,
	})
}

// limitTransactions lets at most n handlers have a transaction. It sets that limit in two places. The
// dispatcher holds back new messages, but does not count a message whose prepare function is running, because
// that needs no connection. Such a message later begins its transaction without waiting for the dispatcher,
// so the runner must enforce the limit too.
func (in *Inbox) limitTransactions(n int) {
	in.dispatcher.LimitConnections(n)
	in.runner.LimitTransactions(n)
}

// consumeOnly is [Inbox.Run] without the poller of stored messages. A service runs the poller separately,
// with [Inbox.Work], so that it can outlast the source during a shutdown.
func (in *Inbox) consumeOnly(ctx context.Context, src handler.Source) error {
	return in.consume(ctx, src, func(context.Context) {})
}

// flush waits until the messages that were stored before the call are handled, or an operator has paused the
// consumer. [control.Inbox.Flush] lists the exceptions. It retries a failed read, because one broken
// connection is no outage.
func (in *Inbox) flush(ctx context.Context) error {
	in.queue.Wake() // another process may have stored a message
	began := time.Now()
	for {
		pending, err := in.rows.HasPending(ctx, in.watched, time.Since(began), in.cfg.Lease)
		if err == nil && !pending || in.intake.pause.InForce() {
			return nil
		}
		if !pace.Sleep(flushPoll, ctx.Done()) {
			return fmt.Errorf("handle the stored messages of consumer %q: %w", in.consumer, cmp.Or(err, context.Cause(ctx)))
		}
	}
}
