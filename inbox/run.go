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

// Run handles the messages of src until ctx ends. It blocks.
//
// When ctx ends, Run drains in stages. What was not started goes back to the
// source, except what came before a message that was: it is handled too, so
// that nothing settled has to come again because of it. All that may take
// [Config.DrainTimeout]; then the rest goes back and running handlers are
// cancelled with [ErrDraining], which is no failed attempt; one that ignores
// this for [Config.WatchdogGrace] is left behind. The source acknowledges what
// was settled, and Run returns nil. If the database or a dependency is away,
// nothing is waited for but handlers that run.
//
// While the database is away, or a dependency of [Config.Gates], Run pauses the
// source and spends no attempt. It also pauses, and does not go on, when many messages in a row are too old (see
// [Config.TooOld]). Beside the source it works the inbox as [Inbox.Work] does.
// Now and then it purges what was handled more than [Config.Retention] ago.
// Run returns an error when a start check fails, and what the source returns.
// Several Runs of one Inbox share its workers and lanes.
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

// Work handles the messages of the inbox until ctx ends: what was stored, what
// waits for its next attempt, what waited behind its key, and what is replayed.
// It blocks, drains as [Inbox.Run] does, and may run in any number of processes.
//
// [Inbox.Run] does this too, beside its source. Work is for processes without one.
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
	handlers, cancelHandlers := context.WithCancelCause(context.WithoutCancel(ctx)) // they outlive ctx
	defer cancelHandlers(nil)
	r := &run{
		in:      in,
		budget:  newBudget(in.cfg.MaxInFlight, in.cfg.MaxInFlightBytes),
		drain:   drain{make(chan struct{}), make(chan struct{}), make(chan struct{})},
		watched: make(map[<-chan struct{}]bool),
	}
	r.crew = newCrew(r.drain.ended)
	r.intake = schedule.NewIntake(func(e *schedule.Entry) { r.crew.do(func() { r.handle(handlers, taskOf(e)) }) })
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
