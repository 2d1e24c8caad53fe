// Package pgserver runs a PostgreSQL of a test's own, on loopback. A test needs one
// to change server settings, to use many replication slots, or to stop the server.
// [StartPair] adds a standby, for tests of failovers.
package pgserver

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

// defaults suit many small servers. Only processes crash here, so fsync is off.
// With mmap, a killed server leaves no dynamic shared memory outside its folder.
// The search_path lets tests name Semel's tables without their schema, as in package pgtest.
const defaults = `
search_path = 'semel, public'
listen_addresses = '127.0.0.1'
unix_socket_directories = ''
wal_level = logical
fsync = off
shared_buffers = 32MB
dynamic_shared_memory_type = mmap
`

// timeout bounds the start of a server.
const timeout = 3 * time.Minute

// Server is a cluster in a temporary folder. Its superuser is "postgres". It is not
// safe for concurrent use.
type Server struct {
	bin, dir, password string
	port               int
	releasePort        func()

	process *os.Process // nil while the server is stopped
	exited  chan struct{}
	frozen  []*os.Process
}

// New starts a server, and removes it when the test ends. Settings are lines of postgresql.conf.
// Without the programs the test is skipped, or fails (see [services.NotInstalled]).
func New(tb testing.TB, settings string) *Server {
	tb.Helper()
	bin, err := Programs()
	if err != nil {
		services.NotInstalled(tb, err.Error())
	}
	s, err := Create(tb.Context(), bin, settings)
	require.NoError(tb, err)
	tb.Cleanup(func() { require.NoError(tb, s.Close()) })
	return s
}

// Create makes and starts a server with the programs in folder bin, or else with
// those that [Programs] finds. Settings are lines of postgresql.conf.
func Create(ctx context.Context, bin, settings string) (*Server, error) {
	s, err := createStopped(ctx, bin, settings)
	if err != nil {
		return nil, err
	}
	if err := s.Start(ctx); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func createStopped(ctx context.Context, bin, settings string) (s *Server, err error) {
	if bin == "" {
		if bin, err = Programs(); err != nil {
			return nil, err
		}
	}
	if s, err = newServer(bin, rand.Text()); err != nil {
		return nil, err
	}
	if err := s.initialize(ctx, settings); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func newServer(bin, password string) (*Server, error) {
	port, release, err := ReservePort()
	if err != nil {
		return nil, fmt.Errorf("reserve a port: %w", err)
	}
	dir, err := os.MkdirTemp("", "semel-postgres-")
	if err != nil {
		release()
		return nil, err
	}
	return &Server{bin: bin, dir: dir, password: password, port: port, releasePort: sync.OnceFunc(release)}, own(dir)
}

func (s *Server) initialize(ctx context.Context, settings string) error {
	if err := s.append("password", s.password); err != nil {
		return err
	}
	initdb := s.command(ctx, filepath.Join(s.bin, "initdb"), "-D", "data", "-U", "postgres", "--encoding=UTF8", "--locale=C", "--auth=password", "--pwfile=password", "--no-sync")
	if out, err := initdb.CombinedOutput(); err != nil {
		return fmt.Errorf("initdb: %w: %s", err, out)
	}
	return s.Configure(defaults + settings)
}

// Configure adds lines to postgresql.conf, for the next start.
func (s *Server) Configure(settings string) error {
	return s.append("data/postgresql.conf", settings+"\n")
}

// Copy returns a stopped copy of a stopped server. It is safe for concurrent use.
func (s *Server) Copy(ctx context.Context) (*Server, error) {
	c, err := newServer(s.bin, s.password)
	if err != nil {
		return nil, err
	}
	if err := c.Restore(ctx, s); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// Restore replaces the data with that of a copy. Both servers must be stopped.
func (s *Server) Restore(ctx context.Context, from *Server) error {
	if err := os.RemoveAll(filepath.Join(s.dir, "data")); err != nil {
		return err
	}
	if out, err := s.command(ctx, "cp", "-a", filepath.Join(from.dir, "data"), "data").CombinedOutput(); err != nil {
		return fmt.Errorf("copy a cluster: %w: %s", err, out)
	}
	return nil
}

// StandBy makes a stopped copy the standby of primary, under the name "standby".
func (s *Server) StandBy(primary *Server) error {
	return errors.Join(s.append("data/standby.signal", ""), s.Configure(fmt.Sprintf("primary_conninfo = '%s&application_name=standby'", primary.URL())))
}

// Start starts the server and waits until it accepts connections. A server keeps its port.
func (s *Server) Start(ctx context.Context) error {
	log, err := os.Create(filepath.Join(s.dir, "log"))
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }()
	cmd := s.command(context.WithoutCancel(ctx), filepath.Join(s.bin, "postgres"), "-D", "data", "-p", fmt.Sprint(s.port))
	cmd.Stderr = log
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start PostgreSQL: %w", err)
	}
	exited := make(chan struct{})
	s.process, s.exited = cmd.Process, exited
	go func() { _ = cmd.Wait(); close(exited) }()
	if err := s.awaitReady(ctx); err != nil {
		return fmt.Errorf("start PostgreSQL: %w: %s", err, s.Log())
	}
	return nil
}

func (s *Server) awaitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		conn, err := pgconn.Connect(ctx, s.URL())
		if err == nil {
			return conn.Close(ctx)
		}
		select {
		case <-ctx.Done():
			return err
		case <-s.exited:
			return errors.New("the server has exited")
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// Address returns the host and port of the server.
func (s *Server) Address() string { return fmt.Sprintf("127.0.0.1:%d", s.port) }

// URL returns the superuser's connection string.
func (s *Server) URL() string {
	return fmt.Sprintf("postgres://postgres:%s@%s/postgres?sslmode=disable", s.password, s.Address())
}

// Log returns the server's log since its last start.
func (s *Server) Log() string {
	text, _ := os.ReadFile(filepath.Join(s.dir, "log")) // a server that never started has none
	return string(text)
}

// Stop shuts the server down cleanly.
func (s *Server) Stop() { s.end(syscall.SIGINT) }

// Crash ends the server without a checkpoint.
func (s *Server) Crash() { s.end(syscall.SIGQUIT) }

func (s *Server) end(signal os.Signal) {
	if s.process != nil {
		_ = s.process.Signal(signal) // fails if it has exited
		s.Thaw()
		<-s.exited
		s.process = nil
	}
}

// Close ends the server and removes its data.
func (s *Server) Close() error {
	s.Crash()
	s.releasePort()
	return os.RemoveAll(s.dir)
}

func (s *Server) append(name, text string) error {
	path := filepath.Join(s.dir, name)
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	_, err = file.WriteString(text)
	return errors.Join(err, file.Close(), own(path))
}

func (s *Server) command(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir, cmd.Env, cmd.SysProcAttr = s.dir, []string{"PATH=" + os.Getenv("PATH"), "LC_ALL=C", "TZ=UTC"}, attributes()
	return cmd
}
