package idempotency

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/jitter"
	"github.com/semel-go/semel/internal/pace"
	"github.com/semel-go/semel/internal/postgres/layout"
	"github.com/semel-go/semel/internal/tables/responses"
	"github.com/semel-go/semel/schema"
)

const (
	// purgeEvery is the longest delay between two purges of one process. A purge reads only
	// expired rows and skips locked ones, so the processes need no lease.
	purgeEvery = 10 * time.Minute

	// purgeBatch is the number of rows in one transaction of a purge.
	purgeBatch = 1000

	// checkTimeout limits a check of the installation. It is short, because a service may already serve
	// requests while the first check waits for a lock, and only that check can end it.
	checkTimeout = 10 * time.Second

	// recheckDelay is the first delay of the backoff after a failed check.
	recheckDelay = time.Second
)

// Run purges the expired keys of all APIs in the schema, when it starts and then every few minutes.
// It blocks until ctx ends, and then returns nil. Requests do not depend on it, and any number of
// processes may call it.
//
// Pass it to the Run of a semel.Service as a task. If both have the same pool, requests then take
// turns with the service's consumers, so that together they leave 2 connections free. On any pool,
// the service's Telemetry then reports the requests, as ran, repeated, refused or failed. A service
// needs a consumer or a relay, so a process with only an API has no such metrics.
//
// Before its first purge, Run checks the installation. It returns an error if the schema is
// missing, too old or too new, or if the role lacks a privilege that requests need. It
// also refuses tables that Citus distributes, and a Citus cluster without its set-up.
// Other errors, such as an outage, are logged and retried. If an outage or a lock delays that
// check by more than 10 s, Run also logs and retries a faulty installation, because the process
// may be serving other tenants by then.
func (k *Keys) Run(ctx context.Context) error {
	// A service passes two things in ctx: the semaphore that limits the connections of its handlers, and
	// the list of APIs that its Telemetry reports. Without a service, these steps do nothing.
	if shared := control.Permits(ctx, k.pool.Pool); shared != nil {
		// A request now needs two permits: one of k.permits, which enforces Config.MaxConcurrent, and one of the
		// service's semaphore. The first limit must not exceed the connections that the service's handlers may use.
		maxConns := k.pool.Config().MaxConns
		k.permits.lower(k.cfg.concurrency(int(maxConns), control.HandlerConns(maxConns)))
		k.shared.CompareAndSwap(nil, shared)
	}
	control.AddAPI(ctx, &k.requests)

	if err := k.awaitInstallation(ctx); err != nil {
		return fmt.Errorf("run idempotency for %q: %w", k.api, err)
	}
	store := responses.NewStore(k.cfg.Schema)
	for ctx.Err() == nil {
		if _, err := store.Purge(ctx, k.pool, purgeBatch); err != nil && ctx.Err() == nil {
			k.log.WarnContext(ctx, "purge failed: retrying later", slog.Any("error", err))
		}
		pace.Sleep(jitter.Draw(purgeEvery, purgeEvery, 1), ctx.Done()) // a random delay of up to purgeEvery
	}
	return nil
}

// awaitInstallation repeats [Keys.check] until it passes or ctx ends. It returns an error only if the first
// check finds a fault of the installation. A later one must not end a process that serves requests.
func (k *Keys) awaitInstallation(ctx context.Context) error {
	for n := 1; ; n++ {
		switch err := k.check(ctx); {
		case isMisinstalled(err) && n == 1:
			return err
		case err == nil || ctx.Err() != nil:
			return nil
		case isMisinstalled(err):
			k.log.ErrorContext(ctx, "schema became available, but its setup is unsafe or incomplete: retrying", slog.String("schema", k.cfg.Schema), slog.Any("error", err))
		default:
			k.log.WarnContext(ctx, "purge failed: retrying later", slog.Any("error", err))
		}
		if !pace.Sleep(jitter.Draw(recheckDelay, purgeEvery, n), ctx.Done()) {
			return nil
		}
	}
}

// check verifies the installation: the version of the schema, the tables under Citus, and the role's
// privileges.
func (k *Keys) check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	if err := schema.Check(ctx, k.pool, k.cfg.Schema); err != nil {
		return err
	}
	tables, err := layout.Read(ctx, k.pool, k.cfg.Schema)
	if err != nil {
		return err
	}
	if err := tables.CheckLocal(); err != nil {
		return err
	}
	if err := tables.CheckSetup(); err != nil {
		return err
	}
	var allowed bool
	if err := k.pool.QueryRow(ctx, k.sql("access")).Scan(&allowed); err != nil {
		return databaseError("check the privileges", err)
	}
	if !allowed {
		return fmt.Errorf("use table responses: %w: apply the output of `semel migrate grants`", schema.ErrForbidden)
	}
	return nil
}

// isMisinstalled reports whether err is a fault of the installation, which a retry cannot cure.
func isMisinstalled(err error) bool {
	return errors.Is(err, schema.ErrOutdated) || errors.Is(err, schema.ErrTooNew) || errors.Is(err, schema.ErrForbidden) ||
		errors.Is(err, layout.ErrUnsupported) || errors.Is(err, layout.ErrNoSetup)
}
