package wire

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/internal/testkit/services"
)

// Main is the main function of a child. It reads the setup and calls run, whose
// context ends at SIGTERM. Meanwhile another goroutine passes each order to arm.
// The process exits when its input ends, so that no child outlives its parent.
func Main(arm func(Order), run func(context.Context, Setup) error) {
	child.Main(func(ctx context.Context) error {
		input := json.NewDecoder(os.Stdin)
		var setup Setup
		if err := input.Decode(&setup); err != nil {
			return fmt.Errorf("read the setup: %w", err)
		}
		go readOrders(input, arm)
		return run(ctx, setup)
	})
}

func readOrders(input *json.Decoder, arm func(Order)) {
	for {
		var o Order
		if input.Decode(&o) != nil {
			child.ExitOrphaned()
		}
		arm(o)
	}
}

// PoolConfig configures [Setup.Connect].
type PoolConfig struct {
	// MaxConns should be low, because many children share the server.
	MaxConns int32

	// SearchPath puts the schema on the search path, for handlers that do not qualify their tables.
	SearchPath bool

	// Tracer, if set, sees each statement.
	Tracer pgx.QueryTracer
}

// Connect returns a child's pool. Its sessions have the schema as their application name.
func (s Setup) Connect(c PoolConfig) (*pgxpool.Pool, error) {
	config, err := pgxpool.ParseConfig(cmp.Or(s.Replication, os.Getenv(services.PostgresVariable)))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", services.PostgresVariable, err)
	}
	config.MaxConns, config.ConnConfig.Tracer = c.MaxConns, c.Tracer
	config.ConnConfig.RuntimeParams["application_name"] = s.Schema
	if c.SearchPath {
		config.ConnConfig.RuntimeParams["search_path"] = s.Schema
	}
	return pgxpool.NewWithConfig(context.Background(), config)
}
