package idempotency

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/jitter"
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
)

// Run purges the expired keys of all APIs in the schema, at its start and then every few minutes.
// It blocks until ctx ends, and then returns nil. Requests do not depend on it, and any number
// of processes may call it.
//
// Pass it to the Run of a semel.Service as a task. If both have the same pool, requests then take
// turns with the service's consumers, so that together they leave 2 connections free. On any pool,
// the service's Telemetry then reports the requests, as ran, repeated, refused or failed. A service
// needs a consumer or a relay, so a process with only an API has no such metrics.
//
// Before its first purge, Run checks the installation. It returns an error if the schema is
// missing, too old or too new, or if the role lacks a privilege that requests need. It
// also refuses tables that Citus distributes, and a Citus cluster without its set-up.
// Other errors, such as an outage, are logged and retried.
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

	store, checked := responses.NewStore(k.cfg.Schema), false
	for isStart := true; ; isStart = false {
		var err error
		if !checked {
			err = k.check(ctx, isStart)
			checked = err == nil
		}
		if isMisinstalled(err) {
			return fmt.Errorf("run idempotency for %q: %w", k.api, err)
		}
		if checked {
			_, err = store.Purge(ctx, k.pool, purgeBatch)
		}
		if err != nil && ctx.Err() == nil {
			k.log.WarnContext(ctx, "purge failed: retrying later", slog.Any("error", err))
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(jitter.Draw(purgeEvery, purgeEvery, 1)): // a random delay of up to purgeEvery
		}
	}
}

// check verifies the installation: the version of the schema, the tables under Citus, and the role's
// privileges. A missing set-up for Citus counts only at the start, because a repeated check comes minutes
// later, and must not end a process that serves requests.
func (k *Keys) check(ctx context.Context, isStart bool) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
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
	if err := tables.CheckSetup(); err != nil && isStart {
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
