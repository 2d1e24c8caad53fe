package schema_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

// migratorRole makes the test binary only migrate a schema. Its argument is the name of that schema.
const migratorRole child.Role[string] = "migrator"

func TestMain(m *testing.M) {
	migratorRole.Main(migrateChild)
	os.Exit(services.Run(m))
}

// migrateChild connects, prints "ready" and waits for EOF on stdin. It then
// migrates and prints the applied versions.
func migrateChild(ctx context.Context, name string) (err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	conn, err := pgx.Connect(ctx, os.Getenv(services.PostgresVariable))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, conn.Close(ctx)) }()
	fmt.Println("ready")
	if _, err := io.Copy(io.Discard, os.Stdin); err != nil {
		return err
	}
	done, err := schema.Up(ctx, conn, name, 0)
	for _, m := range done {
		fmt.Println("applied", m.Version)
	}
	return errors.Join(err, schema.Check(ctx, conn, name))
}

// Ten processes migrate at once. Each migration is applied once, and all
// processes succeed.
func TestUp_TenProcesses(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	type migrator struct {
		cmd    *exec.Cmd
		start  io.Closer
		stdout bytes.Buffer
		stderr bytes.Buffer
	}
	children := make([]*migrator, 10)
	ready := make(chan error, 2*len(children))
	for i := range children {
		c := &migrator{cmd: migratorRole.Command(t.Context(), b.name)}
		stdin, err := c.cmd.StdinPipe()
		require.NoError(t, err)
		stdout, err := c.cmd.StdoutPipe()
		require.NoError(t, err)
		c.start, c.cmd.Stderr = stdin, &c.stderr
		require.NoError(t, c.cmd.Start())
		children[i] = c
		go func() {
			_, err := io.ReadFull(stdout, make([]byte, len("ready\n")))
			ready <- err
			_, _ = c.stdout.ReadFrom(stdout)
			ready <- nil
		}()
	}
	for range children {
		require.NoError(t, <-ready)
	}

	for _, c := range children {
		require.NoError(t, c.start.Close())
	}

	for range children {
		require.NoError(t, <-ready)
	}
	var applied, want []string
	for _, c := range children {
		require.NoError(t, c.cmd.Wait(), c.stderr.String())
		applied = slices.AppendSeq(applied, strings.Lines(c.stdout.String()))
	}
	for version := range schema.Version {
		want = append(want, fmt.Sprintln("applied", version+1))
	}
	require.ElementsMatch(t, want, applied, "each migration once, by any of them")
	require.NoError(t, schema.CheckAccess(t.Context(), b.pool, b.name, schema.Application))
}
