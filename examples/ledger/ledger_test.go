//go:build linux

package main

import (
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/examples/internal/programtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// The rate depends on the machine. No machine may lose, double or reorder
// events.
func TestLedger(t *testing.T) {
	t.Parallel()
	services.Long(t)
	p := programtest.Start(t, program.Build(t, ""), "-rate", "600", "-for", "5s", "-relays", "2", "-kill")

	output, status := p.End(t)

	require.Equal(t, 0, status)
	n := programtest.Result(t, output, "offered", "achieved", "send_success", "send_fail", "lag_p99_ms", "lost", "doubled")
	require.Equal(t, 600, n["offered"])
	require.Positive(t, n["achieved"])
	require.Positive(t, n["send_success"])
	require.LessOrEqual(t, n["send_success"], 3000)
	require.Positive(t, n["lag_p99_ms"])
	require.Zero(t, n["lost"])
	require.Zero(t, n["doubled"])
	for _, line := range []string{
		`s  init +\d+  send_success +\d+  send_fail \d+  lag +\d+ ms  rate +\d+/s`,
		`relay-1 killed with SIGKILL`,
		`\n +1  relays killed`,
		`\n +0  postings and accounts do not balance`,
		`\n +0  out of order`,
		`\n +[1-9]\d*  whole machine`,
	} {
		require.Regexp(t, line, output)
	}
	p.LeavesNothing(t)
}

// The example must report reordering. The mutant marks an event as
// published before its confirmation, so the next one is sent too early.
func TestLedger_ReportsReordering(t *testing.T) {
	t.Parallel()
	services.Long(t)
	p := programtest.Start(t, program.Build(t, "mark-before-confirm"), "-rate", "3000", "-for", "5s", "-relays", "2", "-kill")

	output, status := p.End(t)

	require.Equal(t, 1, status)
	require.Regexp(t, `\n +[1-9]\d*  out of order`, output)
	require.Contains(t, p.ErrOut.String(), "are out of order within their aggregate")
}

func TestLedger_Refuses(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name     string
		args     []string
		wantText string
	}{
		{name: "NoRate", args: []string{"-rate", "0"}, wantText: "-rate is 0, it must be between 30 and 100000"},
		{name: "NoTime", args: []string{"-for", "0s"}, wantText: "-for is 0s, it must be between 1s and 1h0m0s"},
		{name: "NoRelays", args: []string{"-relays", "0"}, wantText: "-relays is 0, it must be between 1 and 16"},
		{name: "NoBatch", args: []string{"-batch", "0"}, wantText: "-batch is 0, it must be between 1 and 1000"},
		{name: "UnknownFlag", args: []string{"-nonsense"}, wantText: "-nonsense"},
		{name: "Argument", args: []string{"ledger.csv"}, wantText: `unknown argument "ledger.csv"`},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			p := programtest.Start(t, program.Build(t, ""), tt.args...)

			_, status := p.End(t)

			require.Equal(t, 2, status)
			require.Contains(t, p.ErrOut.String(), tt.wantText)
		})
	}
}

// No child process outlives the program, however it exits.
func TestLedger_LeavesNothing(t *testing.T) {
	t.Parallel()
	services.Long(t)
	for name, signal := range map[string]syscall.Signal{"Killed": syscall.SIGKILL, "CtrlC": syscall.SIGINT} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := programtest.Start(t, program.Build(t, ""), "-rate", "300", "-relays", "2")
			p.Until(t, "send_success")
			require.GreaterOrEqual(t, len(p.Processes(t)), 6, "the program, a supervisor, a server, a writer and two relays")

			require.NoError(t, p.Cmd.Process.Signal(signal))

			_, status := p.End(t)
			require.NotEqual(t, 0, status)
			if signal != syscall.SIGKILL {
				require.Contains(t, p.ErrOut.String(), ": interrupted (")
			}
			p.LeavesNothing(t)
		})
	}
}

// CPU times from /proc match getrusage.
func TestReadProcess(t *testing.T) {
	t.Parallel()
	cpuTime := func() time.Duration {
		var spent syscall.Rusage
		require.NoError(t, syscall.Getrusage(syscall.RUSAGE_SELF, &spent))
		return time.Duration(spent.Utime.Nano() + spent.Stime.Nano())
	}
	for cpuTime() < 20*tick {
	}

	before := cpuTime()
	p, ok := readProcess(os.Getpid())
	after := cpuTime()

	require.True(t, ok)
	require.Equal(t, os.Getppid(), p.parent)
	require.GreaterOrEqual(t, p.own, before-2*tick)
	require.LessOrEqual(t, p.own, after+2*tick)
	require.GreaterOrEqual(t, treeCPUTime(os.Getppid()), p.own)
	require.GreaterOrEqual(t, machineCPUTime(), p.own)
	_, ok = readProcess(-1)
	require.False(t, ok)
}
