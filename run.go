package semel

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/postgres/primary"
)

// Run runs the parts and the caller's tasks until ctx ends or one of them fails. It
// blocks. A second call returns an error.
//
// The servers start first. Run then waits for the database, applies the migrations if
// [Config.Migrate] is set, and starts the consumers, relays and tasks. If the database is
// unavailable, Run waits without a time limit. It returns an error if the credentials are rejected,
// the database does not exist, a port is in use, or a startup check fails, for example because
// tables are missing.
//
// While it waits, Run logs the error once a minute. Some mistakes look like an outage: a wrong
// host, a TLS failure, a read-only server, a server with broken files, and behind PgBouncer a wrong
// password or database. Your code before Run must not need the database, or the process still fails
// during an outage. To avoid that, open GORM with DisableAutomaticPing, and apply your own
// migrations as a step of the deployment.
//
// If only some schemas are unavailable, the other schemas and the tasks start without them. Each
// unavailable schema delays startup by up to three times its StatementTimeout. Run still waits for
// all migrations, and until it can read the buckets of each Kafka source. If such a schema then
// fails a startup check, Run logs the error and repeats the checks until they pass.
//
// A task must return soon after its context is cancelled, and may then return the context's error.
// If it returns nil earlier, the service keeps running. If it returns an error earlier, or panics,
// the service shuts down. The Run method of an outbox.Notifier is an example of a task.
//
// The shutdown has these stages. Each ends as soon as its work is done. The times are the
// limits with the default [Config.ShutdownTimeout] of 25 s, and scale with it.
//
//  1. [Service.Ready] fails. Servers, tasks and sources stop taking work.
//  2. Consumers handle the stored messages that are ready. After second 5 no message starts, so
//     that a call with the default timeout of 10 s can finish. Process then returns inbox.ErrDraining.
//  3. Running handlers and requests finish. At second 15 they are cancelled. A consumer's
//     DrainTimeout can shorten this stage and the one before.
//  4. Relays publish the pending events, for 5 s. At second 20 their attempts are cancelled.
//  5. Relays release their leases, and the publishers are closed.
//
// Messages and events that are not finished in time remain in the database or the broker for the
// next process. That is not an error. The shutdown does not wait for a retry, an operator or a
// paused consumer. While the database, a broker or a dependency in [inbox.Config.Gates] is
// unavailable, the stages last until their time limits, and a second signal does not shorten them.
// Sources stop before relays do, so if a consumer reads the events of its own service, the last
// events wait in the broker.
//
// Run returns the errors of all parts and tasks, or nil after a clean shutdown. If one of them has
// not stopped after 25 s (the ShutdownTimeout), Run returns an error and leaves its goroutine
// running.
func (s *Service) Run(ctx context.Context, tasks ...func(context.Context) error) error {
	if i := slices.IndexFunc(tasks, func(task func(context.Context) error) bool { return task == nil }); i >= 0 {
		return fmt.Errorf("run service: task %d is nil", i+1)
	}
	r := s.newRun(ctx)
	defer r.stop()
	if !s.run.CompareAndSwap(nil, r) {
		return errors.New("run service: Run was called before")
	}
	r.launch(tasks)
	<-r.intake.ctx.Done()
	r.shutDown(context.WithoutCancel(ctx))
	return r.result()
}

// run is the state of the one call of [Service.Run]. Its main steps are [run.launch], [run.start] and
// [run.shutDown].
type run struct {
	*Service
	log *slog.Logger

	// A stage is a set of goroutines that stop together, and the shutdown stops these in order. intake has the
	// servers, the tasks and the sources. working handles the stored messages, relaying has the relays, and
	// closing closes the publishers.
	intake, working, relaying, closing *stage

	// tenants groups the consumers and relays by schema.
	tenants tenants

	// started is closed when the available tenants have passed their start checks. starter is the goroutine
	// that migrates and runs these checks. It is in the stage working, so that it can finish during a
	// shutdown: see [run.finishStart].
	started chan struct{}
	starter *member

	// startedAt and startedWith are the time of that start and its tenants. They are set before any tenant runs.
	startedAt   time.Time
	startedWith tenants

	// places holds the places that the sources have claimed: see [control.ClaimPlace].
	places sync.Map

	// checks carries the requests of [Service.Ready] to [run.answerChecks]. Each request is the channel on
	// which its caller waits for the result.
	checks chan chan<- error

	// checkFailed reports that the last of these checks has failed.
	checkFailed atomic.Bool

	// spare lets Ready ask the database while the pool is busy.
	spare *primary.Spare

	mu   sync.Mutex // guards errs
	errs []error
}

func (s *Service) newRun(ctx context.Context) *run {
	r := &run{
		Service: s, log: s.cfg.Logger, tenants: s.newTenants(),
		started: make(chan struct{}), checks: make(chan chan<- error), spare: primary.SpareOf(s.pool, primary.Probes),
	}
	lasting := context.WithoutCancel(ctx) // the end of ctx stops only intake; shutDown stops the rest

	// Tasks get the context of intake, which carries two values for the Run of an idempotency.Keys. s.permits is
	// the semaphore that keeps handlers from holding all connections of the pool, and the requests of the Keys
	// then count against it too. Through s.apis, the Keys adds its counts to the metrics.
	r.intake = newStage(control.WithPermits(control.WithAPIs(ctx, s.apis), s.pool, s.permits), r.fail)
	r.working = newStage(lasting, r.fail)
	r.relaying = newStage(lasting, r.fail)
	r.closing = newStage(lasting, r.fail)
	return r
}

// launch starts all goroutines, and does not block. The servers run at once. Tasks, consumers and relays
// first wait for the start of the service or of their schema (see [run.start]).
func (r *run) launch(tasks []func(context.Context) error) {
	for i := range r.cfg.Servers {
		server := r.cfg.server(i)
		r.intake.spawn(fmt.Sprintf("server %q", server.address()), func(ctx context.Context) error { return r.serve(ctx, server) })
	}
	r.intake.spawn("readiness check", r.answerChecks)
	r.starter = r.working.spawn("start", r.start)
	for _, t := range r.tenants {
		late := func(ctx context.Context) error { return r.startLate(ctx, t) }
		r.intake.spawn(fmt.Sprintf("start of schema %q", t.schema), after(r.started, late))
	}
	for i, task := range tasks {
		r.intake.spawn(fmt.Sprintf("task %d", i+1), after(r.started, task))
	}
	for i, in := range r.inboxes {
		name := fmt.Sprintf("consumer %q", in.Consumer())
		t := r.tenants.of(r.cfg.Consumers[i].Config.Schema)
		// Work outlasts the source, because stored messages are handled during the shutdown.
		r.working.spawn(name, after(t.started, in.Work))
		if source := r.cfg.Consumers[i].Source; source != nil {
			start := control.Start{Consumer: in.Consumer(), Places: &r.places}
			var isChecked atomic.Bool
			if control.FactsOf(source).ChecksStart {
				start.Checked = sync.OnceFunc(func() {
					isChecked.Store(true)
					t.unchecked.Add(-1)
				})
			}
			consume := func(ctx context.Context) error {
				return control.Of[control.Inbox](in).Consume(control.WithStart(ctx, start), source)
			}
			r.intake.spawn("source of "+name, after(t.started, func(ctx context.Context) error {
				err := r.retryIfLate(ctx, t, consume)
				if !isChecked.Load() && time.Since(r.startedAt) < sourcePatience {
					return err // Ready is still waiting for the sources
				}
				return r.outlastRefusal(ctx, in, err)
			}))
		}
	}
	for i, relay := range r.relays {
		name := fmt.Sprintf("relay of schema %q", r.cfg.Relays[i].Config.Schema)
		t := r.tenants.of(r.cfg.Relays[i].Config.Schema)
		r.relaying.spawn(name, after(t.started, func(ctx context.Context) error {
			if err := r.admitTopology(ctx, t, relay); err != nil {
				return err
			}
			return r.retryInOutage(ctx, relay.Run)
		}))
	}
}

// after returns a function that calls f once started is closed.
func after(started <-chan struct{}, f func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		select {
		case <-started:
			return f(ctx)
		case <-ctx.Done():
			return nil
		}
	}
}

// serve runs a server until ctx ends. Requests then get as much time as handlers.
func (r *run) serve(ctx context.Context, server httpServer) error {
	ended := make(chan error, 1) // buffered, so that the goroutine always ends
	go func() { ended <- server.listenAndServe() }()
	select {
	case err := <-ended:
		return errors.Join(err, server.Close())
	case <-ctx.Done():
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.limit(handlersEnd))
	defer cancel()
	if err := server.Shutdown(ctx); err != nil {
		r.log.WarnContext(ctx, "graceful HTTP shutdown failed: closing the connections of unfinished requests", slog.String("server", server.address()), slog.Any("error", err))
		_ = server.Close() // It could only repeat an error of closing the listener.
	}
	if err := <-ended; !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// httpServer is one of [Config.Servers]. Its listener is nil if it listens on its Addr.
type httpServer struct {
	*http.Server
	listener net.Listener
}

func (c Config) server(i int) httpServer {
	s := httpServer{Server: c.Servers[i]}
	if i < len(c.Listeners) {
		s.listener = c.Listeners[i]
	}
	return s
}

func (s httpServer) address() string {
	if s.listener != nil {
		return s.listener.Addr().String()
	}
	return s.Addr
}

func (s httpServer) listenAndServe() error {
	switch {
	case s.listener == nil && s.TLSConfig == nil:
		return s.ListenAndServe()
	case s.listener == nil:
		return s.ListenAndServeTLS("", "")
	case s.TLSConfig == nil:
		return s.Serve(s.listener)
	}
	defer func() { _ = s.listener.Close() }() // ServeTLS leaves it open if the TLSConfig is invalid
	return s.ServeTLS(s.listener, "", "")
}

// limit returns a percentage of the shutdown timeout.
func (r *run) limit(percent int) time.Duration {
	return r.cfg.ShutdownTimeout * time.Duration(percent) / 100
}

// fail records an error and begins the shutdown.
func (r *run) fail(err error) {
	r.mu.Lock()
	r.errs = append(r.errs, err)
	r.mu.Unlock()
	r.intake.stop()
}

func (r *run) stages() []*stage { return []*stage{r.intake, r.working, r.relaying, r.closing} }

func (r *run) stop() {
	for _, s := range r.stages() {
		s.stop()
	}
}

func (r *run) result() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := errors.Join(r.errs...); err != nil {
		return fmt.Errorf("run service: %w", err)
	}
	return nil
}
