package semel

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/control"
)

// These limits are percentages of [Config.ShutdownTimeout], counted from the shutdown's start.
// So a stage that hangs cannot use the time of the later ones. By default, the time between startsEnd and
// handlersEnd is 10 s, the default timeout of a call to a provider.
const (
	startsEnd   = 20 // No further message starts.
	handlersEnd = 60 // Handlers and requests are cancelled.
	attemptsEnd = 80 // Attempts to publish are cancelled.
	relaysEnd   = 90 // Publishers are closed, even if a relay still waits for the database.
	closingEnd  = 95 // Publishers stop waiting for their broker.
	shutdownEnd = 100
)

// stepLength is also a percentage. It limits the closing of a publisher, and one flush: the wait until
// stored messages are handled, or events are published. Without this limit, each shutdown with a backlog or
// in an outage would take the whole timeout.
const stepLength = 20

// shutDown stops the stages in order. [Service.Run] has the contract.
func (r *run) shutDown(ctx context.Context) {
	r.log.InfoContext(ctx, "service is shutting down")
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	began := time.Now()

	// until returns a context that ends when this percentage of the shutdown timeout has passed.
	until := func(percent int) context.Context {
		limited, release := context.WithDeadline(ctx, began.Add(r.limit(percent)))
		context.AfterFunc(ctx, release)
		return limited
	}

	// After a shutdown that ends sooner, callers outside the service can still use its inboxes.
	defer time.AfterFunc(r.limit(startsEnd), r.endStarts).Stop()
	context.AfterFunc(until(handlersEnd), r.cancelHandlers)
	context.AfterFunc(until(attemptsEnd), r.cancelAttempts)

	// Intake is stopped already. Stored messages are handled before the relays are flushed, because their
	// handlers may write events.
	r.intake.await(until(startsEnd))
	r.finishStart(until(startsEnd))
	r.flushInboxes(until(startsEnd))

	// The first wait for the intake may have timed out, so its handlers get more time here.
	r.working.stop()
	r.intake.await(until(handlersEnd))
	r.working.await(until(handlersEnd))
	r.flushRelays(until(attemptsEnd))

	r.relaying.stop()
	r.relaying.await(until(relaysEnd))
	r.closePublishers(until(closingEnd))

	r.awaitAll(until(shutdownEnd))
}

// finishStart waits for a start in progress if an inbox has already accepted a message. A webhook can arrive
// as soon as the tables exist. The events of its handler must be published too, but [run.flush] does nothing
// before the start has ended.
func (r *run) finishStart(ctx context.Context) {
	hasAccepted := func(in *inbox.Inbox) bool {
		stats := in.Stats()
		return stats.Stored+stats.Processed > 0
	}
	if slices.ContainsFunc(r.inboxes, hasAccepted) {
		r.starter.await(ctx)
	}
}

func (r *run) flushInboxes(ctx context.Context) {
	var flushes []func(context.Context) error
	for _, in := range r.inboxes {
		flushes = append(flushes, control.Of[control.Inbox](in).Flush)
	}
	if err := r.flush(ctx, flushes); err != nil {
		r.log.WarnContext(ctx, "could not drain the inbox before shutdown: any remaining messages stay stored for the next process", slog.Any("error", err))
	}
}

func (r *run) flushRelays(ctx context.Context) {
	var flushes []func(context.Context) error
	for _, relay := range r.relays {
		flushes = append(flushes, relay.Flush)
	}
	if err := r.flush(ctx, flushes); err != nil {
		r.log.WarnContext(ctx, "could not drain the outbox before shutdown: any remaining events stay stored for the next process", slog.Any("error", err))
	}
}

// flush runs the flushes concurrently, if their parts have started.
func (r *run) flush(ctx context.Context, flushes []func(context.Context) error) error {
	if !isClosed(r.started) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, r.limit(stepLength))
	defer cancel()
	errs := make([]error, len(flushes))
	var flushing sync.WaitGroup
	for i, flush := range flushes {
		flushing.Go(func() { errs[i] = flush(ctx) })
	}
	flushing.Wait()
	return errors.Join(errs...)
}

// endStarts keeps messages from starting so late that cancelHandlers could interrupt their calls.
func (r *run) endStarts() {
	for _, in := range r.inboxes {
		control.Of[control.Inbox](in).EndStarts()
	}
}

// cancelHandlers ends the drain of each inbox: the time in which running handlers may still finish.
func (r *run) cancelHandlers() {
	for _, in := range r.inboxes {
		control.Of[control.Inbox](in).EndDrain()
	}
}

func (r *run) cancelAttempts() {
	for _, relay := range r.relays {
		control.Of[control.Relay](relay).EndAttempts()
	}
}

// closePublishers begins to close each publisher once. Several relays may share one.
func (r *run) closePublishers(ctx context.Context) {
	for i, relay := range r.cfg.Relays {
		if slices.ContainsFunc(r.cfg.Relays[:i], func(other Relay) bool { return isSame(relay.Publisher, other.Publisher) }) {
			continue
		}
		name := fmt.Sprintf("closing of the publisher of schema %q", relay.Config.Schema)
		r.closing.spawn(name, func(context.Context) error { return r.closePublisher(ctx, relay.Publisher) })
	}
}

func (r *run) closePublisher(ctx context.Context, publisher handler.Publisher) (err error) {
	ctx, cancel := context.WithTimeout(ctx, r.limit(stepLength))
	defer cancel()
	switch p := publisher.(type) {
	case interface{ Close(context.Context) error }:
		err = p.Close(ctx)
	case io.Closer:
		err = p.Close()
	}
	if ctx.Err() != nil && errors.Is(err, context.DeadlineExceeded) { // The events are still in the outbox.
		r.log.WarnContext(ctx, "timed out closing a publisher: unconfirmed events stay in the outbox and will be published again", slog.Any("error", err))
		return nil
	}
	return err
}

// awaitAll waits for all goroutines. Those that outlast ctx are an error.
func (r *run) awaitAll(ctx context.Context) {
	var left []string
	for _, s := range r.stages() {
		s.await(ctx)
		left = append(left, s.running()...)
	}
	if len(left) > 0 {
		r.fail(fmt.Errorf("not stopped within the ShutdownTimeout of %s: %s", r.cfg.ShutdownTimeout, strings.Join(left, ", ")))
	}
}
