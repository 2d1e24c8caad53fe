//go:build linux

package main

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/examples/internal/programtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestPayments(t *testing.T) {
	t.Parallel()
	services.Long(t)
	p := programtest.Start(t, program.Build(t, ""))

	output, status := p.End(t)

	require.Equal(t, 0, status)
	n := resultLine(t, output)
	// Timing decides which events are superseded, and so which orders ship.
	require.Equal(t, 1670, n["handled"]+n["superseded"])
	require.Greater(t, n["superseded"], 50)
	require.Equal(t, n["shipped"], n["invoiced"])
	require.InDelta(t, 1160, n["shipped"], 120)
	for key, want := range map[string]int{
		"produced": 5155, "distinct": 1719, "duplicates": 3436, "dead": 49, "lost": 0, "doubled": 0, "forged_refused": 1,
		"placed": 120, "expired": 40,
	} {
		require.Equal(t, want, n[key], key)
	}
	require.Contains(t, output, "killed with SIGKILL")
	for _, reason := range []string{"1  bad_id", "12  mismatch", "24  permanent", "12  undecodable"} {
		require.Contains(t, output, reason)
	}
	p.LeavesNothing(t)
}

// With a broken version guard, outdated events run. Orders whose refund arrived
// first are then shipped.
func TestPayments_BrokenVersionGuard(t *testing.T) {
	t.Parallel()
	services.Long(t)
	p := programtest.Start(t, program.Build(t, "guard-lets-older-run"), "-n", "100")

	output, status := p.End(t)

	require.Equal(t, 0, status, "each message is still handled once")
	n := resultLine(t, output)
	require.Zero(t, n["superseded"])
	require.Equal(t, 107, n["shipped"], "seven visitors pay too")
}

// RESULT must report duplicates when the claim is disabled. The killed consumer
// ships redelivered events again, and a killed relay repeats events for both consumers.
// A run has neither if the kills find all committed work acknowledged, so the test retries.
func TestPayments_ReportsDuplicates(t *testing.T) {
	t.Parallel()
	services.Long(t)
	for range 10 {
		p := programtest.Start(t, program.Build(t, "no-claim"))

		output, status := p.End(t)

		n := resultLine(t, output)
		if n["doubled"] == 0 {
			continue
		}
		require.Equal(t, 1, status)
		return
	}
	require.Fail(t, "nothing was doubled")
}

func TestPayments_Input(t *testing.T) {
	t.Parallel()
	lines := []string{
		"\ufeff" + `{"id":"evt_1","type":"payment_intent.succeeded","body":{"data":{"object":{"id":"pi_1","amount":100}}}}` + "\r",
		`{"id":"evt_1","type":"payment_intent.succeeded","body":{"data":{"object":{"id":"pi_1","amount":100}}}}`, // a copy
		`{"id":"evt_2", "type":`, // malformed
		``,                       // blank
		`[1, 2]`,                 // no object
		`{"id":"evt_3","type":"payout.paid","body":"a text"}`,                                                  // any type
		`{"type":"payout.paid","body":1}`,                                                                      // no id
		`{"id":"evt_4","body":1}`,                                                                              // no type
		`{"id":"evt_5","type":"big","body":"` + strings.Repeat("x", 10<<20) + `"}`,                             // 10 MB
		`{"id":"evt_1","type":"payment_intent.succeeded","body":{"data":{"object":{"id":"pi_1","amount":7}}}}`, // a mismatch
		strings.Repeat("x", maxLine+1),                                                                         // too long
		`{"id":"evt_6","type":"charge.refunded","body":{"amount_refunded":5}}`,                                 // bare, and no line end
	}
	file := filepath.Join(t.TempDir(), "orders.jsonl")
	require.NoError(t, os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o600))
	p := programtest.Start(t, program.Build(t, ""), "-input", file)

	output, status := p.End(t)

	require.Equal(t, 0, status)
	require.Equal(t, map[string]int{
		"produced": 11, "distinct": 10, "handled": 4, "duplicates": 1, "dead": 6, "lost": 0, "doubled": 0,
		"forged_refused": 1, "superseded": 0, "shipped": 1, "invoiced": 1, "placed": 0, "expired": 0,
	}, resultLine(t, output))
	require.Regexp(t, `3  undecodable +for example stripe:orders.jsonl line \d+ +payload cannot be decoded: orders.jsonl line \d+: (invalid JSON|not a JSON object|line has)`, output)
	require.Regexp(t, `1  bad_id +for example stripe `, output)
	require.Regexp(t, `1  permanent +for example stripe:evt_4 +the event has no type`, output)
	require.Contains(t, output, "1  empty lines skipped")
}

func TestPayments_Refuses(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name     string
		args     []string
		status   int
		wantText string
	}{
		{name: "MissingFile", args: []string{"-input", "/nowhere/orders.jsonl"}, status: 1, wantText: "open /nowhere/orders.jsonl: no such file"},
		{name: "Folder", args: []string{"-input", "/"}, status: 1, wantText: "/ is a folder"},
		{name: "NoOrders", args: []string{"-n", "0"}, status: 2, wantText: "-n is 0, it must be between"},
		{name: "UnknownFlag", args: []string{"-nonsense"}, status: 2, wantText: "-nonsense"},
		{name: "Argument", args: []string{"orders.jsonl"}, status: 2, wantText: `unknown argument "orders.jsonl"`},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			p := programtest.Start(t, program.Build(t, ""), tt.args...)

			_, status := p.End(t)

			require.Equal(t, tt.status, status)
			require.Contains(t, p.ErrOut.String(), tt.wantText)
		})
	}
}

// No child process outlives the program, however it exits.
func TestPayments_LeavesNothing(t *testing.T) {
	t.Parallel()
	services.Long(t)
	for name, signal := range map[string]syscall.Signal{"Killed": syscall.SIGKILL, "CtrlC": syscall.SIGINT, "HangUp": syscall.SIGHUP} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := programtest.Start(t, program.Build(t, ""))
			p.Until(t, "killed with SIGKILL") // all kinds of processes run
			require.GreaterOrEqual(t, len(p.Processes(t)), 6, "the program, a supervisor, a server, the service and two consumers")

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

// -keep keeps the tables and prints how to inspect them.
func TestPayments_Keep(t *testing.T) {
	t.Parallel()
	p := programtest.Start(t, program.Build(t, ""), "-keep", "-n", "20")
	output := p.Until(t, "RESULT")
	require.Contains(t, output, "semel dlq list -schema semel_payments_")
	require.Contains(t, output, "export DATABASE_URL='postgres://")

	require.NoError(t, p.Cmd.Process.Signal(os.Interrupt))

	_, status := p.End(t)
	require.Equal(t, 0, status)
	p.LeavesNothing(t)
}
