package inbox

import "context"

// This file lists the background loops of an inbox.
//
// The one poller of a process has these. [Inbox.runPoller] starts them:
//
//	poller.pollUntilEnd     takes ready rows and timers    every second, and when this process readies one
//	poller.renewAll         renews their leases            three times in a first lease
//	poller.checkDates       readies rows dated too late    every minute, or less often
//	Inbox.watchHeldKeys     sees lines advance             ten times a second, while keys wait in lines
//	retention.Purge         deletes expired rows           every 6 hours, in one of the processes
//	retention.CatchUp       records the settings           every StatementTimeout, if a write has failed
//	scheduler.keepClockSet  repairs a schedule's timer     every minute
//	losses.Run              checks for lost commits        every second
//
// The loop of polls also runs these, when they are due:
//
//	Inbox.checkBlocked      reports blocked keys           every 10 seconds
//	stuckRows.resume        readies rows of stuck keys     every 2 seconds, or less often
//	lineSearch.step         finds other processes' lines   every 2 seconds
//	poller.takeTurns        takes the rows of lines        when their breakers allow it
//
// Each source has these, and so has the poller. [run.startLoops] starts them:
//
//	pause.Run               reads the operator's pause     every second
//	run.limitDrain          cancels handlers at shutdown   once, after DrainTimeout
//
// Two parts start their own, for as long as they have a source or a poller:
//
//	availability.Monitor    probes during an outage        with a backoff, up to OutageMaxDelay
//	activity.Recorder       writes counts and alarms       every 10 seconds

// runPoller handles stored messages, purges, and watches for lost commits.
// One call in a process does so at a time.
func (in *Inbox) runPoller(ctx context.Context, draining ObserverFunc) {
	select {
	case in.poller.running <- struct{}{}:
		defer func() { <-in.poller.running }()
	case <-ctx.Done():
		return
	}
	defer in.activity.Attend(nil)()
	p := newPoller(in)
	in.serve(ctx, p, draining, func(r *run) {
		r.helpers.Go(func() { in.retention.Purge(ctx) })
		r.helpers.Go(func() { p.checkDates(ctx) })
		r.helpers.Go(func() { in.watchHeldKeys(ctx) })
		r.helpers.Go(func() { in.retention.CatchUp(ctx) })
		r.helpers.Go(func() { in.losses.Run(ctx, r.drain.ended) })
		r.helpers.Go(func() { in.scheduler.keepClockSet(ctx, in.watched, in.cfg.StatementTimeout, in.activity) })
		r.helpers.Go(func() { in.warnOfLeftTimers(ctx) })
		p.run(ctx, r)
	})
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
