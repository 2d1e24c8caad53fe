package availability

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/postgres/primary"
)

// readyProbeEvery is how long [Database.CheckWritable] relies on a successful probe. It does not probe each
// time, because each probe writes to the server's write-ahead log.
const readyProbeEvery = 10 * time.Second

// Database tests whether the database accepts writes, and remembers the result. One such test is a probe.
// Unlike a [Monitor], it also works in a process without a source.
//
// Set its exported fields before the first use. It is safe for concurrent use.
type Database struct {
	Pool    *primary.Pool
	Timeout time.Duration

	// Commit commits a transaction without an effect, and returns the server that has answered.
	Commit func(context.Context) (durable.Server, error)

	// Reached is called after each successful [Database.Probe]. The engine then removes the crash marks that
	// an outage has left.
	Reached func(context.Context)

	// These hold the results of [Database.ProbeFailed] and [Database.Outage].
	probeFailed atomic.Bool
	outage      atomic.Pointer[error]

	// probedForReady is the time of the last probe of CheckWritable. It is nil after a failure.
	probedForReady atomic.Pointer[time.Time]
}

// Probe decides whether the database is available, and returns the server that has answered.
func (d *Database) Probe(ctx context.Context) (durable.Server, error) {
	server, err := d.Commit(ctx)
	d.probeFailed.Store(err != nil)
	if err == nil {
		d.outage.Store(nil)
		d.Reached(ctx)
		return server, nil
	}
	err = fmt.Errorf("probe the database: %w", err)
	if ctx.Err() == nil {
		d.outage.Store(&err)
	}
	return server, err
}

// Check is [Database.Probe] without the server.
func (d *Database) Check(ctx context.Context) error {
	_, err := d.Probe(ctx)
	return err
}

// ProbeFailed reports whether the last probe has failed, even if only its context had ended.
func (d *Database) ProbeFailed() bool { return d.probeFailed.Load() }

// Outage returns the error of the last probe that ran to its end, or nil if it succeeded. Each
// failed probe has a pointer of its own. So a caller can compare two results to learn whether a probe has
// failed in between.
func (d *Database) Outage() *error { return d.outage.Load() }

// CheckWritable answers a readiness check, such as that of Kubernetes. It costs one read, and now and then
// a probe.
func (d *Database) CheckWritable(ctx context.Context) error {
	err := d.checkPrimary(ctx)
	if err == nil {
		err = d.probeIfDue(ctx)
	}
	if err != nil {
		d.probedForReady.Store(nil)
	}
	return err
}

func (d *Database) checkPrimary(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, d.Timeout)
	defer cancel()
	return d.Pool.RequireWritable(ctx)
}

// probeIfDue probes during an outage, or if the last success is older than readyProbeEvery.
func (d *Database) probeIfDue(ctx context.Context) error {
	now, last := time.Now(), d.probedForReady.Load()
	probe := d.Commit // unlike Probe it records no failure, whose cause may be the caller's short deadline
	switch {
	case d.Outage() != nil:
		probe = d.Probe // without a source, nothing else may notice the recovery
	case last != nil && now.Sub(*last) < readyProbeEvery:
		return nil
	}
	if _, err := probe(ctx); err != nil {
		return err
	}
	d.probedForReady.Store(&now)
	return nil
}
