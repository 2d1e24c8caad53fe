// Command relay is the relay that a chaos campaign kills. It runs outbox.Relay.
// A wrapped publisher and a query tracer provide the crash points.
package main

import (
	"context"
	"encoding/json"
	"os"
	"time"

	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/outbox/replication"
	"github.com/semel-go/semel/suites/chaos/wire"
)

func main() {
	trap := &trap{reports: json.NewEncoder(os.Stdout)}
	wire.Main(trap.arm, func(ctx context.Context, setup wire.Setup) error { return run(ctx, setup, trap) })
}

func run(ctx context.Context, setup wire.Setup, trap *trap) error {
	pool, err := setup.Connect(wire.PoolConfig{MaxConns: 4, Tracer: tracer{trap}})
	if err != nil {
		return err
	}
	defer pool.Close()
	publisher, end, err := publisherTo(setup, trap)
	if err != nil {
		return err
	}
	defer end()
	var engine outbox.Engine
	if setup.Replication != "" {
		engine = replication.Engine{}
	}
	relay, err := outbox.NewRelay(pool, publisher, outbox.RelayConfig{
		Schema: setup.Schema,
		Name:   setup.Consumer,
		Engine: engine,
		Lease:  wire.RelayLease, AttemptTimeout: wire.RelayAttempt,
		RetryDelay: 10 * time.Millisecond, RetryMaxDelay: 100 * time.Millisecond,
		Poll: 100 * time.Millisecond,
	})
	if err != nil {
		return err
	}
	return relay.Run(ctx)
}
