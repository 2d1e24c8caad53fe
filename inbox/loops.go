package inbox

import (
	"context"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/policy"
	"github.com/semel-go/semel/inbox/internal/poller"
	"github.com/semel-go/semel/internal/tables/stored"
)

// This file lists the background loops of an inbox.
//
// A row is a message that is stored in the inbox's table, for example until its retry. To ready a row is to
// make it due. The poller takes due rows under a lease. By default, the first lease that a row gets is short,
// so that another process soon takes over after a crash. A key is stuck if its rows wait for a predecessor
// that is gone.
//
// A row is misdated if it was written while the database's clock was fast, so that its dates lie in the future.
// A timer is abandoned if its consumer has stopped, for example because it was renamed.
//
// An inbox has one poller in each process. [Inbox.runPoller] starts its loops:
//
//	Poller.pollUntilEnd         takes ready rows and timers      every second, and when this process readies one
//	Poller.renewAll             renews their leases              three times in a first lease
//	Queue.checkDates            readies misdated rows            every minute, or less often
//	backlogs.Tracker.WatchKeys  checks the keys in backlogs      up to ten times a second, while keys wait in backlogs
//	backlogs.Tracker.Invite     asks MaxRate for turns           before each turn, while its messages wait in backlogs
//	retention.Purge             deletes expired rows             every 6 hours, in one of the processes
//	retention.RetryWrite        records the settings             every StatementTimeout, if a write has failed
//	scheduler.keepClockSet      repairs a schedule's timer       every minute
//	losses.Run                  checks for lost commits          every second
//	Inbox.warnOfLeftTimers      warns of abandoned timers        every 15 seconds, at most 60 times
//
// The loop of polls also runs these, when they are due:
//
//	Inbox.checkBlocked          reports blocked keys             every 10 seconds
//	stuckRows.resume            readies rows of stuck keys       every 2 seconds, or less often
//	backlogs.Fetcher.search     finds other processes' backlogs  every 2 seconds
//	backlogs.Fetcher.Take       takes the rows of backlogs       when their breakers allow it
//
// Each source has these, and so has the poller. [run.startLoops] starts them:
//
//	pause.Run                   reads the operator's pause       every second
//	run.limitDrain              ends starts, cancels handlers    once, during a shutdown
//
// Two components start their own loops, which can run as long as a source or the poller does:
//
//	availability.Monitor        probes during an outage          with a backoff, up to OutageMaxDelay
//	activity.Recorder           writes counts and alarms         every 10 seconds

// runPoller handles stored messages, purges, and watches for lost commits.
// One call in a process does so at a time, and a further call waits for its end.
//
// The function draining receives the event [Draining] when the poller begins to shut down. [Inbox.Run] passes a
// function that does nothing, because it reports that event for its source already.
func (in *Inbox) runPoller(ctx context.Context, draining ObserverFunc) {
	in.queue.WithPoller(ctx, func(p *poller.Poller) {
		defer in.activity.Attend(nil)() // the activity is written regularly until the poller ends
		in.serve(ctx, p, draining, func(r *run) {
			r.helpers.Go(func() { in.retention.Purge(ctx) })
			r.helpers.Go(func() { in.backlogs.WatchKeys(ctx) })
			r.helpers.Go(func() { in.backlogs.Invite(ctx) })
			r.helpers.Go(func() { in.retention.RetryWrite(ctx) })
			r.helpers.Go(func() { in.losses.Run(ctx, r.drain.ended) })
			r.helpers.Go(func() { in.scheduler.keepClockSet(ctx, in.watched, in.cfg.StatementTimeout, in.activity) })
			r.helpers.Go(func() { in.warnOfLeftTimers(ctx) })
			p.Run(ctx, rowSink{r})
		})
	})
}

// rowSink is the [poller.Sink] of the poller's run.
type rowSink struct{ run *run }

func (s rowSink) BeforePoll(ctx context.Context)   { s.run.in.checkBlocked(ctx) }
func (s rowSink) Dispatch()                        { s.run.in.dispatcher.Dispatch() }
func (s rowSink) NoticeOutage(ctx context.Context) { s.run.in.intake.noticeOutage(ctx) }

func (s rowSink) Taken(ctx context.Context, rows int) {
	s.run.in.reporter.observe(ctx, Event{Kind: Taken, Messages: rows})
}

func (s rowSink) Enqueue(ctx context.Context, d *handler.Delivery, row *stored.Row, letter *dlq.Letter) error {
	m := s.run.in.storedInflight(row, d.Message, letter, policy.Source)
	m.OnlyOn = row.Server // after a failover the row may be gone, or no longer the first of its key
	return s.run.enqueue(ctx, d, m)
}

// startLoops starts the loops of one source. They have ended when helpers.Wait returns.
func (r *run) startLoops(ctx context.Context, draining ObserverFunc, cancelHandlers context.CancelCauseFunc) {
	r.helpers.Go(func() { r.in.intake.pause.Run(ctx, r.drain.begun) })
	r.helpers.Go(func() {
		select {
		case <-ctx.Done():
			r.beginDrain(ctx, draining)
		case <-r.drain.begun:
		}
		r.limitDrain(r.handlers, cancelHandlers)
	})
}
