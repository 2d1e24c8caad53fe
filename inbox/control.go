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

// flushPoll is the delay between two reads of [Inbox.flush].
const flushPoll = 20 * time.Millisecond

// controlled lets a semel.Service control the inbox.
type controlled = control.Handle[control.Inbox]

func (in *Inbox) newHandle() controlled {
	return control.NewHandle(control.Inbox{
		SharePermits:      in.runner.SharePermits,
		LimitTransactions: in.limitTransactions,

		SetSchedule: in.scheduler.setSchedule,
		CheckSource: in.checkSource,
		Consume:     in.consumeOnly,
		Flush:       in.flush,
		EndDrain:    sync.OnceFunc(func() { close(in.drainEnded) }),

		AskRetention:    in.retention.Ask,
		NoteWebhook:     in.noteWebhook,
		RefusedWebhooks: in.noEffect.refusedWebhooks,
		Gates:           in.cfg.Gates,
		ReadPauseEvery:  in.intake.pause.ReadEvery,

		PurgeEvery: in.retention.PurgeEvery,
		Purge:      in.retention.Purge,
		PurgeOnce:  in.retention.PurgeOnce,

		ExpectDuplicates: in.shortcut.turnOn,
		Shortcuts:        in.shortcut.taken.Load,
	})
}

// limitTransactions is [control.Inbox.LimitTransactions]. The dispatcher holds back new messages, and
// the runner holds back those that return from a prepare step.
func (in *Inbox) limitTransactions(n int) {
	in.dispatcher.LimitBusy(n)
	in.runner.LimitTransactions(n)
}

// consumeOnly is [control.Inbox.Consume].
func (in *Inbox) consumeOnly(ctx context.Context, src handler.Source) error {
	return in.consume(ctx, src, func(context.Context) {})
}

// flush is [control.Inbox.Flush]. It retries a failed read, because one broken connection is no outage.
func (in *Inbox) flush(ctx context.Context) error {
	signal(in.poller.rowReady) // another process may have stored a message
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
