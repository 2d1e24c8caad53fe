package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/semel-go/semel/internal/testkit/pgserver"
)

// durableSettings undo the savings of a test server.
const durableSettings = `
fsync = on
shared_buffers = 256MB
max_connections = 200
max_wal_size = 4GB
wal_keep_size = 1GB
`

// useStandby starts a primary with a synchronous standby, and makes it the database of this
// process and its children. Calling remove ends both servers.
func useStandby(ctx context.Context) (remove func() error, err error) {
	primary, err := pgserver.Create(ctx, "", durableSettings)
	if err != nil {
		return nil, fmt.Errorf("create the primary: %w", err)
	}
	primary.Stop()
	standby, err := primary.Copy(ctx)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("create the standby: %w", err), primary.Close())
	}
	remove = func() error { return errors.Join(primary.Close(), standby.Close()) }
	if err := startPair(ctx, primary, standby); err != nil {
		return nil, errors.Join(err, remove())
	}
	return remove, nil
}

// startPair need not wait for the standby to connect, because the first commit does.
func startPair(ctx context.Context, primary, standby *pgserver.Server) error {
	if err := errors.Join(standby.StandBy(primary), primary.Configure(`synchronous_standby_names = 'standby'`)); err != nil {
		return fmt.Errorf("configure the standby: %w", err)
	}
	if err := primary.Start(ctx); err != nil {
		return err
	}
	if err := standby.Start(ctx); err != nil {
		return err
	}
	return os.Setenv(databaseVariable, primary.URL())
}
