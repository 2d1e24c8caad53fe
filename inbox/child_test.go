package inbox_test

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/internal/testkit/services"
)

// consumerRole makes the test binary another process of the consumer.
const consumerRole child.Role[childArgs] = "consumer"

type childArgs struct {
	Mode        string
	URL, Schema string

	Strict        bool // selects strict ordering
	OneConnection bool

	Poll pollArgs // for the mode childPolls
}

// Modes of the child process.
const (
	childWorks    = "works"    // runs Work until SIGTERM
	childCopies   = "copies"   // handles 25 copies of one message at once
	childFrozen   = "frozen"   // is stopped in the middle of a handler
	childVersions = "versions" // handles the odd versions of one entity
	childPolls    = "polls"    // reads records that crash it
)

// typeBlock is a message type that blocks a process's handler until the process
// is killed. A type that [child.Crash] knows crashes the process instead.
const typeBlock = "block"

// worker starts a process that runs Work. After SIGTERM it prints its peak memory.
func (b *testBundle) worker(t *testing.T) *child.Process {
	t.Helper()
	return b.spawn(t, childArgs{Mode: childWorks})
}

// spawn starts a child on the bundle's schema.
func (b *testBundle) spawn(t *testing.T, args childArgs) *child.Process {
	t.Helper()
	args.URL, args.Schema = b.URL, b.Schema
	return consumerRole.Spawn(t, args)
}

// peer is a child process that runs in step with the test. It prints a line at
// each step, and then waits until the test lets it proceed.
type peer struct{ *child.Process }

// peer starts a peer, and waits until it is ready.
func (b *testBundle) peer(t *testing.T, mode string) peer {
	t.Helper()
	p := peer{b.spawn(t, childArgs{Mode: mode})}
	p.await(t, "ready")
	return p
}

// await requires that the next line of output equals want.
func (p peer) await(t *testing.T, want string) {
	t.Helper()
	line, err := p.ReadLine()
	require.NoError(t, err)
	require.Equal(t, want, line)
}

func (p peer) proceed(t *testing.T) {
	t.Helper()
	require.NoError(t, p.Send("proceed"))
}

// childMain is the main function of the child process.
func childMain(ctx context.Context, args childArgs) error {
	mode, schemaName := args.Mode, args.Schema
	config, err := pgxpool.ParseConfig(args.URL)
	if err != nil {
		return err
	}
	switch {
	case args.OneConnection:
		config.MaxConns = 1
	case mode == childWorks:
		config.MaxConns = 6
	}
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return err
	}
	defer pool.Close()

	stdin := bufio.NewReader(os.Stdin)
	step := func(name string) {
		fmt.Println(name)
		if _, err := stdin.ReadString('\n'); err != nil {
			child.ExitOrphaned()
		}
	}
	switch mode {
	case childWorks:
		return workAsChild(ctx, pool, args)
	case childPolls:
		return pollAsChild(ctx, pool, schemaName, args.Poll)
	case childCopies:
		return processAsChild(ctx, pool, effect, inbox.Config{Schema: schemaName}, 25, step)
	case childFrozen:
		var once sync.Once
		h := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
			err := effect(ctx, tx, msg)
			once.Do(func() { step("running") }) // the parent stops this process here
			return err
		}
		cfg := inbox.Config{Schema: schemaName, HandlerTimeout: testkit.ShortTimeout, WatchdogGrace: 500 * time.Millisecond}
		return processAsChild(ctx, pool, h, cfg, 1, step)
	case childVersions:
		step("ready")
		return processVersions(ctx, pool, schemaName, true)
	default:
		return fmt.Errorf("unknown mode %q", mode)
	}
}

// processAsChild handles copies of one message at once, and prints their outcomes.
func processAsChild(ctx context.Context, pool *pgxpool.Pool, h handler.Func, cfg inbox.Config, copies int, step func(string)) error {
	in, err := inbox.New(pool, "shipping", h, cfg)
	if err != nil {
		return err
	}
	step("ready") // the parent starts both processes at once
	for _, outcome := range processCopies(ctx, in, copies) {
		fmt.Println(outcome)
	}
	return nil
}

func workAsChild(ctx context.Context, pool *pgxpool.Pool, args childArgs) error {
	child.ExitWithParent()
	cfg := inbox.Config{Schema: args.Schema, Lease: time.Second, HandlerTimeout: time.Minute, MaxBatch: services.MaxBatch()}
	if args.Strict {
		cfg.Ordering = inbox.Strict
	}
	in, err := inbox.New(pool, "shipping", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if err := effect(ctx, tx, msg); err != nil {
			return err
		}
		if msg.Type == typeBlock {
			select {}
		}
		child.Crash(msg.Type)
		return nil
	}, cfg)
	if err != nil {
		return err
	}
	if err := in.Work(ctx); err != nil {
		return err
	}
	printPeakMemory()
	return nil
}

// printPeakMemory prints the peak memory of the process in kB. It prints nothing
// on a system without /proc.
func printPeakMemory() {
	status, _ := os.ReadFile("/proc/self/status")
	for line := range strings.Lines(string(status)) {
		if value, ok := strings.CutPrefix(line, "VmHWM:"); ok {
			fmt.Println(strings.Fields(value)[0])
		}
	}
}
