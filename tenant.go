package semel

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/postgres/primary"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

// tenant holds the parts, meaning the consumers and relays, that use one schema. These parts start together,
// and are ready together.
type tenant struct {
	schema string

	// checks has the method Ready of each part.
	checks []func(context.Context) error

	// started is closed when the parts may run.
	started chan struct{}

	// unchecked counts the sources and relays that may still refuse their start.
	unchecked atomic.Int32

	// isLate reports that the service has started without the tenant. It is set before started is closed.
	isLate bool
}

// tenants has one element for each schema of a service.
type tenants []*tenant

func (s *Service) newTenants() (all tenants) {
	for _, name := range s.cfg.schemas() {
		all = append(all, &tenant{schema: name, started: make(chan struct{})})
	}
	for i, consumer := range s.cfg.Consumers {
		t := all.of(consumer.Config.Schema)
		t.checks = append(t.checks, s.inboxes[i].Ready)
		if control.FactsOf(consumer.Source).ChecksStart {
			t.unchecked.Add(1)
		}
	}
	for i, relay := range s.cfg.Relays {
		t := all.of(relay.Config.Schema)
		t.checks = append(t.checks, s.relays[i].Ready)
		if control.Of[control.Relay](s.relays[i]).AdmitTopology != nil {
			t.unchecked.Add(1)
		}
	}
	return all
}

// of returns the tenant of a schema. The schema must be that of a part, so the search always succeeds.
func (ts tenants) of(schema string) *tenant {
	return ts[slices.IndexFunc(ts, func(t *tenant) bool { return t.schema == schema })]
}

// check returns the error of the first part that is not ready. It reports a timeout as an outage, so that the
// service does not fail because one schema is locked, and starts the other tenants meanwhile.
func (t *tenant) check(ctx context.Context) error {
	for _, check := range t.checks {
		switch err := check(ctx); {
		case sqlstate.IsTimeout(err) && !isOutage(err): // the session's own timeout has ended the wait for a lock
			return fmt.Errorf("%w: %w", inbox.ErrOutage, err)
		case err != nil:
			return err
		}
	}
	return nil
}

// ready answers a readiness probe. It is [tenant.check], but also fails while the tenant has not started.
func (t *tenant) ready(ctx context.Context) error {
	if !isClosed(t.started) {
		return fmt.Errorf("schema %q has not started", t.schema)
	}
	return t.check(ctx)
}

// affectsAll reports whether a check has failed because of the whole database server. Checking the other
// tenants is then pointless.
func affectsAll(err error) bool {
	return sqlstate.IsFailedConnect(err) || errors.Is(err, primary.ErrReadOnly) || errors.Is(err, durable.ErrUnconfirmed)
}
