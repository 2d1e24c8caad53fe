package programtest

import (
	"context"

	"github.com/semel-go/semel/examples/internal/database"
	"github.com/semel-go/semel/internal/testkit/services"
)

// OpenServer returns the PostgreSQL of a package's tests, and makes it the database of the examples
// that they call. The server is an embedded one unless [services.PostgresVariable] is set.
func OpenServer(ctx context.Context, note func(string)) (*database.Server, error) {
	if err := services.OverrideUserVariables(); err != nil {
		return nil, err
	}
	server, err := database.Open(ctx, note)
	if err != nil {
		return nil, err
	}
	if err := services.UsePostgres(server.URL); err != nil {
		server.Close()
		return nil, err
	}
	return server, nil
}
