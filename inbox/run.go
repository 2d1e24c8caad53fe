package inbox

import (
	"context"
	"fmt"
	"sync"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/availability"
	"github.com/semel-go/semel/inbox/internal/schedule"
)

// run is one source and its deliveries. It is the source's [handler.Sink].
type run struct {
	in         *Inbox
	handlers   context.Context //nolint:containedctx // of its messages, which outlive the call of Deliver
	intake     *schedule.Intake
	source     availability.Source
	crew       *crew
	budget     *budget
	pauses     pauses
	drain      drain
	storedKeys sync.Map // set of lane keys, see storeNearLimit

	unanswered sync.WaitGroup // deliveries
	helpers    sync.WaitGroup // goroutines

	mu      sync.Mutex // guards watched, and the closing of the drain's channels
	watched map[<-chan struct{}]bool
}

// Run handles the messages of src until ctx ends. It blocks. It also does the job of
// [Inbox.Work], and purges records older than [Config.Retention]. Several Runs of one
// Inbox share its workers and lanes.
//
// When ctx ends, Run drains. Unstarted messages go back to the source, unless they
// precede a started one: that gap would cause redeliveries. After [Config.DrainTimeout]
// the rest goes back, and running handlers are cancelled with [ErrDraining], which
// spends no attempt. A handler that ignores this for [Config.WatchdogGrace] is
// abandoned. The source acknowledges the settled messages, and Run returns nil. During
// an outage, Run waits only for running handlers.
//
// While the database or a gate is unavailable, Run pauses the source and spends no
// attempt. After many expired messages in a row it pauses until restart; see
// [Config.TooOld].
//
// Run returns the error of a start check or of the source.
func (in *Inbox) Run(ctx context.Context, src handler.Source) error {
	if src == nil {
		return fmt.Errorf("run consumer %q: source is nil", in.consumer)
	}
	if err := in.start(ctx); err != nil {
		return unlessEnded(ctx, err)
	}
	if err := in.checkOrder(src); err != nil {
		return fmt.Errorf("run consumer %q: %w", in.consumer, err)
	}
	var helpers sync.WaitGroup
	defer helpers.Wait()
	beside, stop := context.WithCancel(ctx)
	defer stop()
	helpers.Go(func() { in.work(beside, func(context.Context, Event) {}) })
	pauser, _ := src.(handler.Pauser)
	var err error
	in.serve(ctx, pauser, in.observe, func(r *run) { err = src.Run(ctx, r) })
	if err != nil {
		return fmt.Errorf("run consumer %q: %w", in.consumer, err)
	}
	return nil
}

// Work handles the messages in the inbox until ctx ends: stored, delayed and replayed
// ones. It blocks, drains as [Inbox.Run] does, and may run in any number of processes.
// It returns an error only if a start check fails.
//
// [Inbox.Run] does this too. Work is for processes without a source.
func (in *Inbox) Work(ctx context.Context) error {
	if err := in.start(ctx); err != nil {
		return unlessEnded(ctx, err)
	}
	in.work(ctx, in.observe)
	return nil
}

// unlessEnded drops the error of a start that was cancelled: no message was taken.
func unlessEnded(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// work handles stored messages and purges. One call in a process does so at a time.
func (in *Inbox) work(ctx context.Context, draining ObserverFunc) {
	select {
	case in.shared.working <- struct{}{}:
		defer func() { <-in.shared.working }()
	case <-ctx.Done():
		return
	}
	w := newWorker(in)
	in.serve(ctx, w, draining, func(r *run) {
		r.helpers.Go(func() { in.purge(ctx) })
		w.run(ctx, r)
	})
}

// serve handles the messages that deliver brings, and drains when ctx ends or deliver returns.
func (in *Inbox) serve(ctx context.Context, pauser handler.Pauser, draining ObserverFunc, deliver func(*run)) {
	defer in.activity.Attend(pauser)()
	handlers, cancelHandlers := context.WithCancelCause(context.WithoutCancel(ctx)) // they outlive ctx
	defer cancelHandlers(nil)
	r := &run{
		in:       in,
		handlers: handlers,
		intake:   schedule.NewIntake(start),
		budget:   newBudget(in.cfg.MaxInFlight, in.cfg.MaxInFlightBytes),
		drain:    drain{make(chan struct{}), make(chan struct{}), make(chan struct{})},
		watched:  make(map[<-chan struct{}]bool),
	}
	r.crew = newCrew(r.drain.ended)
	r.source = availability.Source{Pauser: pauser, Blocked: r.giveUp}
	in.monitor.Add(ctx, &r.source)
	defer in.monitor.Remove(&r.source)
	r.helpers.Go(func() {
		select {
		case <-ctx.Done():
			r.beginDrain(ctx, draining)
		case <-r.drain.begun:
		}
		r.limitDrain(handlers, cancelHandlers)
	})

	deliver(r)

	r.beginDrain(ctx, draining) // a source that failed leaves deliveries behind
	r.unanswered.Wait()
	close(r.drain.ended)
	r.helpers.Wait()
}

// Consumer implements [handler.NamedSink].
func (r *run) Consumer() string { return r.in.consumer }
