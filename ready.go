package semel

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/outbox"
)

const (
	// readyTimeout is below the default timeout of a Kubernetes probe, one second.
	readyTimeout = 900 * time.Millisecond

	// slowCheck is the time after which [Service.Ready] suspects a busy pool.
	slowCheck = 200 * time.Millisecond

	// sourcePatience is how long [Service.Ready] waits for the start checks of the sources and the publishers.
	sourcePatience = control.StartPatience
)

var (
	errNotStarted   = errors.New("the service has not started")
	errShuttingDown = errors.New("the service is shutting down")
)

// Ready returns nil if [Service.Run] has started the parts, such as consumers and relays, is not
// shutting down, and each part is ready. Readiness depends only on the database, because webhooks
// can be stored and events can be written while a broker or another dependency is unavailable.
// Ready returns an error if ctx ends before the database responds.
//
// A Kafka or RabbitMQ source can fail its startup checks, which ends Run. So can a relay whose
// publisher declares exchanges on RabbitMQ. Ready first waits up to 5 s for those checks, except
// for a source that you have wrapped. If a check fails after that time, only that source or relay
// stops, and "semel check" reports the problem.
//
// With several schemas, it is enough that the parts of one schema are ready. Otherwise one locked schema
// would make all processes unready, and take every tenant offline. Ready checks the schema that passed
// last, and the others only if that fails. The consumers and relays of an unavailable schema report it
// themselves.
//
// A call costs one read for each checked part. Every 10 s it also commits once for each consumer,
// because a read reveals neither a full disk nor an absent standby.
// Concurrent calls share that work, and use one connection of the pool for each checked schema.
//
// A busy pool is not an outage. If that work takes over 0.2 s, Ready asks the database on a
// temporary connection. If the server responds as a primary or has no free connections, and the
// last check passed, Ready returns nil. A check that is still waiting after StatementTimeout fails.
func (s *Service) Ready(ctx context.Context) error {
	r := s.run.Load()
	switch {
	case r != nil && r.intake.ctx.Err() != nil:
		return errShuttingDown
	case r == nil || !isClosed(r.started) || r.awaitsSources():
		return errNotStarted
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	// If the check is slow, it may only be waiting for a connection of a busy pool. So a timer then asks the
	// server directly, and closes onlyBusy if the server seems healthy.
	onlyBusy := make(chan struct{})
	suspicion := time.AfterFunc(slowCheck, func() {
		err := r.askOutsidePool(ctx)
		// A full server refuses only new connections. Those that the pool already has still work.
		answers := err == nil || sqlstate.Is(err, sqlstate.TooManyConnections)
		if answers && !r.checkFailed.Load() {
			close(onlyBusy)
		}
	})
	defer suspicion.Stop()

	// The goroutine of answerChecks makes the check. A request to it is the channel for the answer.
	answer := make(chan error, 1) // buffered, because the caller may stop waiting
	for checks := r.checks; ; {
		select {
		case checks <- answer:
			checks = nil // the request is sent; now wait only for its answer
		case err := <-answer:
			return err
		case <-onlyBusy:
			return nil
		case <-r.intake.ctx.Done():
			return errShuttingDown
		case <-ctx.Done():
			return fmt.Errorf("wait for the database: %w", context.Cause(ctx))
		}
	}
}

// admitTopology returns an error if a broker refuses the declarations of a relay's publisher while
// [Service.Ready] still waits. After that the service may be serving, so the relay only reports a conflict.
func (r *run) admitTopology(ctx context.Context, t *tenant, relay *outbox.Relay) error {
	admit := control.Of[control.Relay](relay).AdmitTopology
	if admit == nil {
		return nil
	}
	var deadline time.Time // Ready does not wait for a late tenant
	if !t.isLate {
		deadline = r.startedAt.Add(sourcePatience)
	}
	if err := admit(ctx, deadline); err != nil {
		return err
	}
	t.unchecked.Add(-1)
	return nil
}

// awaitsSources reports whether a source or a relay may be about to end the service. Those of a late tenant cannot.
func (r *run) awaitsSources() bool {
	isChecking := func(t *tenant) bool { return t.unchecked.Load() > 0 }
	return time.Since(r.startedAt) < sourcePatience && slices.ContainsFunc(r.startedWith, isChecking)
}

// askOutsidePool returns nil if the database answers as a primary. Callers take turns, so
// that many requests to a public port cannot use up the server's connections.
func (r *run) askOutsidePool(ctx context.Context) error {
	conn, err := r.spare.Acquire(ctx, "")
	if err != nil {
		return err
	}
	defer conn.Release()
	return conn.RequireWritable(ctx)
}

// answerChecks makes the checks of [Service.Ready] until ctx ends. One check answers all callers that wait
// when it begins. The check continues even if they stop waiting. pgx closes the connection of a cancelled
// statement, so each probe that times out could otherwise cost the pool a connection.
func (r *run) answerChecks(ctx context.Context) error {
	asked := r.tenants[0] // the schema to check first; later the one that passed last
	for {
		var waiting []chan<- error
		select {
		case answer := <-r.checks:
			waiting = append(r.otherChecks(), answer)
		case <-ctx.Done():
			return nil
		}
		var err error
		asked, err = r.findReady(ctx, asked)
		if ctx.Err() != nil {
			return nil
		}
		r.checkFailed.Store(err != nil)
		for _, answer := range waiting {
			answer <- err
		}
	}
}

// otherChecks receives the requests of all other callers that wait now. It does not block.
func (r *run) otherChecks() (waiting []chan<- error) {
	for {
		select {
		case answer := <-r.checks:
			waiting = append(waiting, answer)
		default:
			return waiting
		}
	}
}

// findReady returns a ready [tenant]: the consumers and relays of one schema. It begins with the given
// tenant. If that fails, it checks all others concurrently, so that their timeouts do not add up. If none
// is ready, it returns the given tenant and its error.
func (r *run) findReady(ctx context.Context, first *tenant) (*tenant, error) {
	err := first.ready(ctx)
	if err == nil || affectsAll(err) {
		return first, err
	}
	passed := make([]bool, len(r.tenants))
	var checks sync.WaitGroup
	for i, t := range r.tenants {
		checks.Go(func() { passed[i] = t != first && t.ready(ctx) == nil })
	}
	checks.Wait()
	if i := slices.Index(passed, true); i >= 0 {
		return r.tenants[i], nil
	}
	return first, err
}

// ServeReady responds to a readiness probe within a second: 200, or 503 if [Service.Ready] fails.
// The reason goes only to the log, because the port may be public. It is logged once for
// each outage.
func (s *Service) ServeReady(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), readyTimeout)
	defer cancel()
	err := s.Ready(ctx)
	s.logReadiness(ctx, err)
	if err != nil {
		http.Error(w, "not ready", http.StatusServiceUnavailable)
		return
	}
	w.WriteHeader(http.StatusOK)
}

// logReadiness logs when the service becomes unready, or ready again. It omits the start and the shutdown,
// which Run logs.
func (s *Service) logReadiness(ctx context.Context, err error) {
	callerLeft := errors.Is(ctx.Err(), context.Canceled)
	if callerLeft || errors.Is(err, errNotStarted) || errors.Is(err, errShuttingDown) {
		return
	}
	switch wasUnready := s.unready.Swap(err != nil); {
	case err != nil && !wasUnready:
		s.cfg.Logger.WarnContext(ctx, "service is not ready", slog.Any("error", err))
	case err == nil && wasUnready:
		s.cfg.Logger.InfoContext(ctx, "service is ready again")
	}
}

// ServeLive responds to a liveness probe with 200. It checks no dependency, because a restart
// cannot end an outage. If a part fails, [Service.Run] returns instead.
func (*Service) ServeLive(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusOK) }
