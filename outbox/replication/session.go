package replication

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/internal/commitlog"
	"github.com/semel-go/semel/internal/postgres/poolconfig"
	"github.com/semel-go/semel/internal/postgres/primary"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

// session is one replication connection with its temporary slot. It passes commits to the relay
// through a queue, the feed. It stores no position: the relay finds the events between two sessions
// by reading the table.
type session struct {
	commitlog.Source
	pool              *primary.Pool // pool wraps Source.Pool, and closes its connections to a silent server.
	sql               sqlfiles.Set
	publication, slot string

	conn *pgconn.PgConn

	// opened is zero until the log is streamed.
	opened time.Time

	// received is a position in the log. The feed has received all commits before
	// it.
	received atomic.Uint64

	// confirmable has the position up to which the server may remove its log. It follows received.
	confirmable confirmable
}

// run follows the log until ctx ends or an error occurs. It never returns nil.
func (s *session) run(ctx context.Context, config *pgx.ConnConfig) error {
	version, err := s.checkServer(ctx)
	if err != nil {
		return err
	}
	if err := s.connect(ctx, config); err != nil {
		return err
	}
	defer s.close(ctx)
	if err := s.setTimeouts(ctx); err != nil {
		return err
	}
	revision, err := s.ensurePublication(ctx, version)
	if err != nil {
		return err
	}
	if err := s.createSlot(ctx); err != nil {
		return err
	}
	if err := s.startStream(ctx); err != nil {
		return err
	}
	s.opened = time.Now()
	s.Feed.Open()
	defer s.Feed.Suspend()
	s.Logger.InfoContext(ctx, "relay is streaming the WAL", slog.String("slot", s.slot))

	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return s.receive(ctx) })
	group.Go(func() error { return s.watch(ctx, revision) })
	return group.Wait()
}

func (s *session) connect(ctx context.Context, config *pgx.ConnConfig) (err error) {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	config, err = s.settings(ctx, config)
	if err != nil {
		return err
	}
	config.RuntimeParams["replication"] = "database"
	config.RuntimeParams["application_name"] = s.slot // matches no name of a synchronous standby
	config.RuntimeParams["client_encoding"] = "UTF8"  // commitlog.Shard hashes names in UTF-8
	s.conn, err = pgconn.ConnectConfig(ctx, &config.Config)
	switch {
	case sqlstate.Is(err, sqlstate.Forbidden):
		return fmt.Errorf("connect for replication: %w: run ALTER ROLE %s REPLICATION", err, pgx.Identifier{config.User}.Sanitize())
	case err != nil:
		return fmt.Errorf("connect for replication: %w", err)
	}
	return nil
}

// setTimeouts makes the server drop the slot of a relay that is frozen or killed.
func (s *session) setTimeouts(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	// With this setting, the slot of a killed relay ends even during its creation.
	// Some operating systems do not support it.
	_ = s.conn.Exec(ctx, "SET client_connection_check_interval = '1s'").Close()
	if err := s.conn.Exec(ctx, s.sql("timeouts")).Close(); err != nil {
		return fmt.Errorf("set the timeouts of the replication connection: %w", err)
	}
	return nil
}

// settings returns a copy of the given settings, or of those of the pool.
func (s *session) settings(ctx context.Context, given *pgx.ConnConfig) (*pgx.ConnConfig, error) {
	if given != nil {
		if given.DialFunc == nil || given.RuntimeParams == nil { // pgconn would panic
			return nil, errors.New("connect for replication: Engine.Conn must come from pgx.ParseConfig")
		}
		return given.Copy(), nil
	}
	pool := s.pool.Config()
	if !poolconfig.IsParsed(pool) { // its connection string alone would lack the hooks for TLS and passwords
		return nil, errors.New("connect for replication: pgxpool.New2 does not support replication connections: set Engine.Conn")
	}
	if pool.BeforeConnect != nil {
		if err := pool.BeforeConnect(ctx, pool.ConnConfig); err != nil {
			return nil, fmt.Errorf("connect for replication: %w", err)
		}
	}
	return pool.ConnConfig, nil
}

// createSlot has no time limit: it waits for the writing transactions of the whole server.
func (s *session) createSlot(ctx context.Context) error {
	waiting := time.AfterFunc(s.Timeout, func() {
		s.Logger.WarnContext(ctx, "relay is waiting for open transactions before it can create its replication slot: polling meanwhile", slog.String("slot", s.slot))
	})
	_, err := pglogrepl.CreateReplicationSlot(ctx, s.conn, s.slot, "pgoutput", pglogrepl.CreateReplicationSlotOptions{
		Temporary: true, Mode: pglogrepl.LogicalReplication, SnapshotAction: "NOEXPORT_SNAPSHOT",
	})
	waiting.Stop()
	if err != nil {
		return fmt.Errorf("create a replication slot (a pooler must pass replication connections): %w", err)
	}
	return nil
}

func (s *session) startStream(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	// Position 0 makes the server start at the slot's own position. Without the option streaming, the
	// server would decode a large transaction only at its commit, and delay all later ones.
	err := pglogrepl.StartReplication(ctx, s.conn, s.slot, 0, pglogrepl.StartReplicationOptions{
		Mode:       pglogrepl.LogicalReplication,
		PluginArgs: []string{"proto_version '2'", "streaming 'on'", "binary 'true'", "publication_names '" + s.publication + "'"},
	})
	if err != nil {
		return fmt.Errorf("start replication: %w", err)
	}
	return nil
}

// close ends the connection. After a cancelled statement, it waits for pgconn's
// cancel request, which frees the slot.
func (s *session) close(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	_ = s.conn.Close(ctx)
	select {
	case <-s.conn.CleanupDone():
	case <-ctx.Done():
	}
}
