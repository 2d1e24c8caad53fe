//go:build linux

package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/examples/internal/programtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

func resultLine(t *testing.T, output string) map[string]int {
	t.Helper()
	return programtest.Result(t, output, "orders", "invoices", "missing", "lost", "doubled", "dead", "attempts_in_outage")
}

var atProvider = regexp.MustCompile(`idempotency keys: (\d+) calls and (\d+) queries, (\d+) effects`)

func TestEInvoice(t *testing.T) {
	t.Parallel()
	services.Long(t)
	p := programtest.Start(t, program.Build(t, ""))

	output, status := p.End(t)

	require.Equal(t, 0, status)
	require.Equal(t, map[string]int{
		"orders": 240, "invoices": 228, "missing": 0, "lost": 0, "doubled": 0, "dead": 12, "attempts_in_outage": 0,
	}, resultLine(t, output))
	for _, line := range []string{
		`sender-1 killed with SIGKILL`,
		`sender-2 killed with SIGKILL`,
		`the providers are down for maintenance for 5s`,
		`sender-\d finds provider "query" unavailable: its breaker opens`,
		`sender-\d finds provider "keys" unavailable: its breaker opens`,
		`faults:.* unauthorized \d+`,
		`the maintenance is over; it cost 0 attempts`,
		`\n +10  were cancelled`,
		`\n +\d+  INV-ord-\d+ +permanent +\d  +ord-\d+ +billing +einvoice-sender-query +send document "INV-ord-\d+" to query: provider rejected "tax_number"`,
		`einvoice-sender-keys +send document "INV-ord-\d+" to keys: provider rejected "tax_number"`,
	} {
		require.Regexp(t, line, output)
	}
	providers := atProvider.FindAllStringSubmatch(output, -1)
	require.Len(t, providers, 2)
	effects := 0
	for _, found := range providers {
		calls, made := number(t, found[1]), number(t, found[3])
		require.Greater(t, calls, made)
		effects += made
	}
	require.Positive(t, number(t, providers[0][2]), "a provider without keys must be queried")
	require.Equal(t, 238, effects, "228 invoices and 10 credit notes")
	p.LeavesNothing(t)
}

func number(t *testing.T, text string) int {
	t.Helper()
	n, err := strconv.Atoi(text)
	require.NoError(t, err)
	return n
}

// RESULT must report duplicates when each attempt uses a new idempotency key.
func TestEInvoice_ReportsDuplicates(t *testing.T) {
	t.Parallel()
	services.Long(t)
	p := programtest.Start(t, program.Build(t, "new-key-per-attempt"), "-variant", "keys", "-n", "120", "-maintenance", "2s")

	output, status := p.End(t)

	require.Equal(t, 1, status)
	n := resultLine(t, output)
	require.Positive(t, n["doubled"])
	require.Zero(t, n["lost"])
	require.Zero(t, n["missing"])
}

// -input reads the user's orders. -keep keeps the tables and prints how to
// inspect them.
func TestEInvoice_InputAndKeep(t *testing.T) {
	t.Parallel()
	services.Long(t)
	file := filepath.Join(t.TempDir(), "orders.jsonl")
	require.NoError(t, os.WriteFile(file, []byte(`{"id":"a1","customer":"Metz","tax_number":"no number","amount":100,"card":"declined"}
{"id":"a2","customer":"Lyon","tax_number":"FR123","amount":100,"card":"declined"}
{"id":"a2","customer":"Lyon","tax_number":"FR123","amount":100,"card":"declined"}
{"id":"a3","customer":"Jena","tax_number":"DE123","amount":5}`), 0o600))
	p := programtest.Start(t, program.Build(t, ""), "-input", file, "-maintenance", "2s", "-keep")

	output := p.Until(t, "RESULT")

	require.Equal(t, map[string]int{
		"orders": 3, "invoices": 2, "missing": 0, "lost": 0, "doubled": 0, "dead": 1, "attempts_in_outage": 0,
	}, resultLine(t, output))
	require.Regexp(t, `\n +1  were cancelled`, output, "the credit note of a1 waits behind its dead invoice")
	require.Contains(t, output, "semel dlq list -schema semel_einvoice_")
	require.Contains(t, output, "semel calls list -state all -schema semel_einvoice_")
	require.Contains(t, output, "export DATABASE_URL='postgres://")

	require.NoError(t, p.Cmd.Process.Signal(os.Interrupt))

	_, status := p.End(t)
	require.Equal(t, 0, status)
	p.LeavesNothing(t)
}

func TestEInvoice_Refuses(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name     string
		args     []string
		status   int
		wantText string
	}{
		{name: "MissingFile", args: []string{"-input", "/nowhere/orders.jsonl"}, status: 1, wantText: "open /nowhere/orders.jsonl: no such file"},
		{name: "NoOrders", args: []string{"-n", "0"}, status: 2, wantText: "-n is 0, it must be between"},
		{name: "Variant", args: []string{"-variant", "fax"}, status: 2, wantText: `-variant is "fax", it must be one of both, query, keys`},
		{name: "NoMaintenance", args: []string{"-maintenance", "0s"}, status: 2, wantText: "-maintenance is 0s, it must be between 2s and 10m"},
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
func TestEInvoice_LeavesNothing(t *testing.T) {
	t.Parallel()
	services.Long(t)
	for name, signal := range map[string]syscall.Signal{"Killed": syscall.SIGKILL, "CtrlC": syscall.SIGINT} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := programtest.Start(t, program.Build(t, ""))
			folder := regexp.MustCompile(`ledger files are in (\S+)`).FindStringSubmatch(p.Until(t, "killed with SIGKILL"))
			require.Len(t, folder, 2)
			t.Cleanup(func() { _ = os.RemoveAll(folder[1]) })
			require.DirExists(t, folder[1])
			require.GreaterOrEqual(t, len(p.Processes(t)), 8, "the program, a supervisor, a server, a relay, services, a sender and two providers")

			require.NoError(t, p.Cmd.Process.Signal(signal))

			_, status := p.End(t)
			require.NotEqual(t, 0, status)
			if signal != syscall.SIGKILL {
				require.Contains(t, p.ErrOut.String(), ": interrupted (")
				require.NoDirExists(t, folder[1])
			}
			p.LeavesNothing(t)
		})
	}
}
