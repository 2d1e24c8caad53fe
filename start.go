package semel

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/jitter"
	"github.com/semel-go/semel/internal/pace"
	"github.com/semel-go/semel/internal/postgres/primary"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/redact"
	"github.com/semel-go/semel/schema"
)

const (
	// reachTimeout limits a first round trip, which precedes the migrations. A migration has no time limit,
	// so it would wait for a server that does not answer, and nothing would be logged.
	reachTimeout = 10 * time.Second

	// retryDelay and retryMaxDelay shape the backoff between two attempts to start.
	retryDelay, retryMaxDelay = 100 * time.Millisecond, 5 * time.Second

	// logOutageEvery is the minimum interval between two logs of one outage.
	logOutageEvery = time.Minute
)

// start migrates, and waits until at least one [tenant] is ready: the consumers and relays of one schema.
// Then it lets all ready tenants run. [run.startLate] waits for the others.
func (r *run) start(ctx context.Context) error {
	var ready tenants
	err := r.retryInOutage(ctx, func(ctx context.Context) (err error) {
		if err := r.migrate(ctx); err != nil {
			return err
		}
		ready, err = r.checkTenants(ctx)
		if err != nil {
			return err
		}
		return r.checkSources(ctx)
	})
	if err != nil || ctx.Err() != nil {
		return err
	}
	r.logShares(ctx)
	r.log.InfoContext(ctx, "service started")
	r.startedAt, r.startedWith = time.Now(), ready
	for _, t := range ready {
		close(t.started)
	}
	close(r.started)
	return nil
}

// checkTenants returns the tenants that pass their start checks. It skips a tenant whose own schema is
// unavailable. It returns an error if no tenant passes, if the whole server is unavailable, or if a check
// fails for another reason than an outage.
func (r *run) checkTenants(ctx context.Context) (ready tenants, err error) {
	for _, t := range r.tenants {
		err = t.check(ctx)
		switch {
		case err == nil:
			ready = append(ready, t)
		case !isOutage(err) || affectsAll(err):
			return nil, err
		}
	}
	if len(ready) == 0 {
		return nil, err
	}
	return ready, nil
}

// startLate repeats the start checks of a tenant that the service has started without, and lets the tenant
// run when they pass. No failed check ends the service, because it already serves its other tenants.
func (r *run) startLate(ctx context.Context, t *tenant) error {
	if isClosed(t.started) {
		return nil
	}
	r.log.ErrorContext(ctx, "schema is unavailable: the service started without that schema's consumers and relays, and keeps retrying", slog.String("schema", t.schema))
	t.isLate = true
	var logged pace.Throttle
	for {
		err := r.retryInOutage(ctx, t.check)
		if ctx.Err() != nil {
			return nil
		}
		if err == nil {
			break
		}
		if !r.awaitRemedy(ctx, t, err, &logged) {
			return nil
		}
	}
	r.log.InfoContext(ctx, "schema is now available: starting its consumers and relays", slog.String("schema", t.schema))
	close(t.started)
	return nil
}

// retryIfLate calls start, which starts a part of the tenant. If the tenant is late and its set-up is refused
// as unsafe, retryIfLate logs that and tries again, because the service already serves its other tenants.
func (r *run) retryIfLate(ctx context.Context, t *tenant, start func(context.Context) error) error {
	var logged pace.Throttle
	for {
		err := start(ctx)
		if !t.isLate || !control.IsRefusal(err) {
			return err
		}
		if !r.awaitRemedy(ctx, t, err, &logged) {
			return nil
		}
	}
}

// awaitRemedy logs why a late tenant cannot start, and waits for the next attempt. It returns false if ctx ends.
func (r *run) awaitRemedy(ctx context.Context, t *tenant, err error, logged *pace.Throttle) bool {
	if logged.DueEvery(logOutageEvery) {
		r.log.ErrorContext(ctx, "schema became available, but its setup is unsafe or incomplete: retrying", slog.String("schema", t.schema), slog.Any("error", redact.URLs(err)))
	}
	return pace.Sleep(retryMaxDelay, ctx.Done())
}

// outlastRefusal handles the end of a source for which [Service.Ready] has stopped waiting. It returns err,
// unless that is a refusal. The service may have replaced a healthy one by then, so it runs on without that
// source, and reports the refusal until ctx ends.
//
// It does not try again: a second copy of a service would then take its group during a restart of the first.
func (r *run) outlastRefusal(ctx context.Context, in *inbox.Inbox, err error) error {
	if !control.IsRefusal(err) {
		return err
	}
	defer control.Of[control.Inbox](in).AlarmRefused(err)()
	for {
		r.log.ErrorContext(ctx, "source was refused after the start: the service continues without it", slog.String("consumer", in.Consumer()), slog.Any("error", err))
		if !pace.Sleep(logOutageEvery, ctx.Done()) {
			return nil
		}
	}
}

// checkSources checks that the database owns each source's buckets: its
// share of a topic that several databases divide. A database with other buckets may belong to another
// service, whose timers and events this one must not touch. So the check runs before any consumer or relay.
func (r *run) checkSources(ctx context.Context) error {
	for i, in := range r.inboxes {
		source := r.cfg.Consumers[i].Source
		if source == nil {
			continue
		}
		if err := control.Of[control.Inbox](in).CheckSource(ctx, source); err != nil {
			return err
		}
	}
	return nil
}

// migrate makes sure that the database accepts writes, and then applies the migrations if [Config.Migrate]
// is set.
func (r *run) migrate(ctx context.Context) error {
	reaching, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	// This also closes a connection to a former primary, on which each migration would fail.
	if err := primary.Watch(r.pool).RequireWritable(reaching); err != nil {
		return fmt.Errorf("reach the database: %w", err)
	}
	if !r.cfg.Migrate {
		return nil
	}
	for _, name := range r.cfg.schemas() {
		applied, err := schema.Up(ctx, r.pool, name, 0)
		if len(applied) > 0 {
			r.log.InfoContext(ctx, "service migrated a schema", slog.String("schema", name), slog.Int("version", applied[len(applied)-1].Version))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// retryInOutage repeats f while the database is unavailable, because a restart of the
// process would not end the outage. It returns nil when ctx ends.
func (r *run) retryInOutage(ctx context.Context, f func(context.Context) error) error {
	var logged pace.Throttle
	for n := 1; ; n++ {
		err := f(ctx)
		switch {
		case err == nil || ctx.Err() != nil:
			return nil
		case !isOutage(err):
			return err
		case logged.DueEvery(logOutageEvery):
			r.log.ErrorContext(ctx, "service is waiting for the database", slog.Any("error", err))
		}
		if !pace.Sleep(jitter.Draw(retryDelay, retryMaxDelay, n), ctx.Done()) {
			return nil
		}
	}
}

// isOutage reports whether the error of a start is temporary: a later attempt may succeed without a change
// to the service or its settings.
func isOutage(err error) bool {
	refusal, answered := errors.AsType[*pgconn.PgError](err)
	if answered && sqlstate.IsFailedConnect(err) {
		// The server's answer decides, because a wrong password also fails to connect.
		return sqlstate.IsOutage(refusal) || refusal.Code == sqlstate.NotAccepting
	}
	readOnly := errors.Is(err, primary.ErrReadOnly) || errors.Is(err, inbox.ErrReadOnlyDatabase)
	unreachable := sqlstate.IsOutage(err) || sqlstate.IsUnanswered(err) || errors.Is(err, primary.ErrSilent)
	codecUnavailable := handler.IsUnavailable(err)
	return readOnly || unreachable || codecUnavailable || errors.Is(err, inbox.ErrOutage)
}
