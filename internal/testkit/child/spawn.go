package child

import (
	"context"
	"syscall"
	"testing"
	"time"

	"github.com/semel-go/semel/internal/testkit"
)

// Timeout is how long a test waits for a child. Processes start slowly on a busy
// machine, and the leases of a killed one must expire.
const Timeout = 2 * time.Minute

// Spawn starts the running test binary again in this role. The end of the test kills the child.
// If the test has failed, it also logs the child's standard error.
func (r Role[A]) Spawn(tb testing.TB, args A) *Process {
	tb.Helper()
	var stderr testkit.Log
	cmd := r.Command(context.Background(), args) // the test's context ends before its cleanups, which may need the child
	cmd.Stderr = &stderr
	p, err := Start(cmd)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		p.Kill()
		_ = p.stdout.Close()
		if tb.Failed() {
			tb.Logf("child %d: %s\n%.10000s", p.PID(), p.Status(), &stderr)
		}
	})
	return p
}

// Terminate sends SIGTERM and returns the result of [Process.Wait]. It fails the
// test if the child had already exited, or does not exit within [Timeout].
func (p *Process) Terminate(tb testing.TB) error {
	tb.Helper()
	if err := p.Signal(syscall.SIGTERM); err != nil {
		tb.Fatalf("terminate child %d: %v", p.PID(), err)
	}
	select {
	case <-p.exited:
	case <-time.After(Timeout):
		tb.Fatalf("child %d did not exit after SIGTERM", p.PID())
	}
	return p.Wait()
}

// Finish is like [Process.Terminate], and requires a clean exit.
func (p *Process) Finish(tb testing.TB) {
	tb.Helper()
	if err := p.Terminate(tb); err != nil {
		tb.Fatalf("child %d did not exit cleanly: %v", p.PID(), err)
	}
}

// RestartUntil starts a child with spawn, and another after each crash, until done
// returns true. It returns the number of crashes and the last child. It fails the
// test after [Timeout], or if a child exits cleanly.
func RestartUntil(tb testing.TB, spawn func() *Process, done func() bool) (crashes int, last *Process) {
	tb.Helper()
	ctx, cancel := context.WithTimeout(tb.Context(), Timeout)
	defer cancel()
	last = spawn()
	err := testkit.Poll(ctx, "the end of the crashes", func() bool {
		select {
		case <-last.exited:
			if last.Wait() == nil {
				tb.Fatalf("child %d exited cleanly instead of crashing", last.PID())
			}
			crashes++
			last = spawn()
		default:
		}
		return done()
	})
	if err != nil {
		tb.Fatalf("after %d crashes: %v", crashes, err)
	}
	return crashes, last
}
