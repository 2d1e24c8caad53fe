// Command archiver is the purge process that a chaos campaign kills. It calls
// outboxstore.Store.Purge in a loop. A wrapped archive and a query tracer provide
// the crash points.
package main

import (
	"context"
	"encoding/json"
	"os"
	"time"

	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/tables/outboxpurge"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/suites/chaos/wire"
)

// idleDelay is the pause after a purge that found nothing.
const idleDelay = 20 * time.Millisecond

func main() {
	trap := &trap{reports: json.NewEncoder(os.Stdout)}
	wire.Main(trap.arm, func(ctx context.Context, setup wire.Setup) error { return run(ctx, setup, trap) })
}

func run(ctx context.Context, setup wire.Setup, trap *trap) error {
	pool, err := setup.Connect(wire.PoolConfig{MaxConns: 2, Tracer: tracer{trap}})
	if err != nil {
		return err
	}
	defer pool.Close()

	store, archive := outboxstore.New(setup.Schema), &archive{outbox.DirectoryArchive(setup.Archive), trap}
	for ctx.Err() == nil {
		deleted, err := store.Purge(ctx, pool, time.Hour, outboxpurge.Config{Batch: wire.ArchiveBatch, Archive: archive})
		if err != nil && ctx.Err() == nil { // SIGTERM may interrupt a purge
			return err
		}
		if deleted > 0 {
			continue
		}
		select {
		case <-ctx.Done():
		case <-time.After(idleDelay):
		}
	}
	return nil
}
