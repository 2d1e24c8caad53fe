package main_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/consoletest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// dropper drops the garbage of a ledger, with semel dlq discard or semel inbox remove.
type dropper struct {
	*consoletest.Ledger
	family, verb, did string
}

func eachDropper(t *testing.T, test func(t *testing.T, d dropper)) {
	t.Helper()
	services.Slow(t)
	for _, d := range []dropper{{family: "dlq", verb: "discard", did: "discarded"}, {family: "inbox", verb: "remove", did: "removed"}} {
		t.Run(d.verb, func(t *testing.T) {
			t.Parallel()
			d.Ledger = consoletest.NewLedger(t, d.verb == "remove")
			test(t, d)
		})
	}
}

// command returns the arguments that select the largest cause.
func (d dropper) command(t *testing.T) []string {
	t.Helper()
	var listed struct{ Groups []struct{ ID string } }
	require.NoError(t, json.Unmarshal([]byte(mustRun(t, d.DB, d.family, "groups", "-json")), &listed))
	return []string{d.family, d.verb, "-group", listed.Groups[0].ID, "-by", "ann", "-schema", d.Schema}
}

func (d dropper) run(t *testing.T, flags ...string) result {
	t.Helper()
	return semel(t, d.URL, append(d.command(t), flags...)...)
}

// One in a hundred messages of a busy key is garbage, and more keep arriving. The preview counts the messages
// behind the first, and one command with -drain drops all the garbage that was stored before it.
func TestDrain_BusyKey(t *testing.T) {
	t.Parallel()

	for _, maxBatch := range []int{1, 20} {
		t.Run(fmt.Sprint("MaxBatch", maxBatch), func(t *testing.T) {
			t.Parallel()

			eachDropper(t, func(t *testing.T, d dropper) {
				d.Config.MaxBatch = maxBatch
				verify := d.BusyKey(t)

				require.Contains(t, d.run(t).stdout, "waiting behind them: 399 messages\nto also "+d.verb+" each of those that fails with the same cause, use -drain\n")
				require.Contains(t, d.run(t, "-drain", "-json").stdout, `"behind": 399`)
				require.Empty(t, d.Dropped(t))

				r := d.run(t, "-drain", "-why", "test entries", "-yes")
				require.Zero(t, r.code, r.stderr)
				require.Contains(t, r.stdout, "\n4 "+d.did+" in all, of 1 selected and 399 behind them\n")
				verify()
				require.Contains(t, mustRun(t, d.DB, "show", "a-300"), "test entries")

				// Without -drain, the command drops only the later garbage, which now blocks the key.
				require.Contains(t, d.run(t, "-yes").stdout, "\n1 of 1 "+d.did)
			})
		})
	}
}

// A message behind the garbage dies of another cause. The command fails, and says what is left, also in JSON.
func TestDrain_ReportsAnotherCause(t *testing.T) {
	t.Parallel()

	eachDropper(t, func(t *testing.T, d dropper) {
		d.Add(t, "a", 0, consoletest.Garbage, consoletest.Garbage, consoletest.Refused, "ok")
		d.Replica(t)
		d.AwaitFailed(t, 1)

		r := d.run(t, "-drain", "-yes")
		require.Equal(t, 1, r.code)
		require.Contains(t, r.stdout, "\n2 "+d.did+" in all, of 1 selected and 3 behind them\nleft: 2 messages\nkey a is blocked by dead letter 3: the account is closed\n")
		require.Contains(t, r.stderr, "blocked by another cause")

		preview := unwrapped(semel(t, d.URL, "dlq", "resume", "1", "-schema", d.Schema).stdout)
		require.Contains(t, preview, "1 key is blocked by another cause")
		require.Contains(t, preview, "of the remaining 2 messages")

		r = semel(t, d.URL, "dlq", "resume", "1", "-yes", "-json", "-schema", d.Schema)
		require.JSONEq(t, `{"job": 1, "chosen": 1, "behind": 3, "changed": 2, "begun": [1, 2], "refused": [], "stopped": true, "cause": "blocked", "calls": 0,
			"left": 2, "blocked_keys": 1, "blockers": [{"seq": 3, "key": "a", "dead_letter_id": 3, "error": "the account is closed"}]}`, r.stdout)
	})
}

// An operator presses Ctrl-C while the command waits for the consumer. The job stops and reports the rest. A
// second operator continues it.
func TestDrain_Interrupted(t *testing.T) {
	t.Parallel()
	services.Linux(t, "a signal")

	eachDropper(t, func(t *testing.T, d dropper) {
		d.Add(t, "a", 0, consoletest.Garbage, "ok", consoletest.Garbage)
		stop := d.Replica(t)
		d.AwaitFailed(t, 1)
		stop()
		d.Exec(t, `UPDATE activity_processes SET stopped_at = NULL, seen_at = now() + interval '1 hour'`) // the job keeps waiting
		cmd := program(t.Context(), d.URL, append(d.command(t), "-drain", "-yes")...)
		var out bytes.Buffer
		cmd.Stdout, cmd.Stderr = &out, &out
		require.NoError(t, cmd.Start())
		d.Await(t, 1, `SELECT coalesce(sum(started), 0) FROM dead_letter_jobs`)

		require.NoError(t, cmd.Process.Signal(os.Interrupt))
		require.Error(t, cmd.Wait())
		require.Contains(t, out.String(), "left: 2 messages\n")
		require.Contains(t, mustRun(t, d.DB, "dlq", "jobs"), "stopped: operator")

		d.Replica(t)
		r := semel(t, d.URL, "dlq", "resume", "1", "-yes", "-by", "ben", "-schema", d.Schema)
		require.Zero(t, r.code, r.stderr)
		require.Contains(t, r.stdout, "\n2 "+d.did+" in all")
		require.EqualValues(t, 1, d.Count(t, `SELECT count(*) FROM decisions WHERE action = 'discard' AND decided_by = 'ben'`))
	})
}

func TestDrain_Usage(t *testing.T) {
	t.Parallel()

	const group = "0123456789ab"
	for _, args := range [][]string{
		{"dlq", "discard", "7"},
		{"dlq", "discard", "-consumer", "ledger"},
		{"dlq", "discard", "-group", group, "-limit", "5"},
		{"inbox", "remove", "-consumer", "ledger", "-all"},
		{"inbox", "remove", "-group", group, "-key", "a"},
		{"inbox", "remove", "-group", "ledger"},
	} {
		r := semel(t, "", slices.Concat(args, []string{"-drain", "-yes"})...)
		require.Equal(t, 2, r.code, args)
		require.Contains(t, r.stderr, "-group", args)
	}
}

// The dead letter has used all its attempts, so the garbage behind it waits for retries. The preview says so, and
// the report has the command that removes that garbage.
func TestDrain_ExhaustedCause(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	d := dropper{Ledger: consoletest.NewLedger(t, true), family: "dlq", verb: "discard"}
	d.Exhaust(t, consoletest.Garbage, consoletest.Garbage, consoletest.Garbage, "ok")
	require.Contains(t, unwrapped(d.run(t, "-drain").stdout), "first waits for its retries")

	r := d.run(t, "-drain", "-yes")

	require.Contains(t, unwrapped(r.stderr), "has failed with the same error, but waits for a retry")
	require.NotContains(t, r.stderr, "another cause")
	advice := regexp.MustCompile(`inbox remove -group \w+ -drain`).FindString(r.stderr)
	require.Contains(t, mustRun(t, d.DB, append(strings.Fields(advice), "-yes")...), "2 removed in all")
	listed := mustRun(t, d.DB, "dlq", "list", "-job", "1")
	require.Contains(t, listed, "a-0")
	require.NotContains(t, listed, "a-1")
}

// Each message charges a card before it fails. The preview warns of that, and the report counts the charges.
func TestDrain_CountsCalls(t *testing.T) {
	t.Parallel()

	eachDropper(t, func(t *testing.T, d dropper) {
		d.Charges = true
		d.Add(t, "a", 0, consoletest.Garbage, consoletest.Garbage, "ok", consoletest.Garbage)
		d.Replica(t)
		d.AwaitFailed(t, 1)

		require.Contains(t, unwrapped(d.run(t, "-drain").stdout), "do run, and make their calls")
		require.Contains(t, unwrapped(d.run(t, "-drain", "-yes").stdout), "made 2 calls")
	})
}

// An operator has found a group with -search. The same filter narrows its removal.
func TestInboxRemove_GroupWithSearch(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	d := dropper{Ledger: consoletest.NewLedger(t, true), family: "inbox", verb: "remove"}
	d.Add(t, "a", 0, consoletest.Garbage)
	d.Add(t, "b", 0, consoletest.Garbage)
	d.Replica(t)
	d.AwaitFailed(t, 2)

	require.Contains(t, d.run(t, "-search", "b-0", "-yes").stdout, "1 of 1 removed")
	require.Equal(t, []string{"b-0"}, d.Dropped(t))
}

// A job has had no process for half a minute. The console called it interrupted, and the command running.
func TestJobs_Interrupted(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	l := consoletest.NewLedger(t, false)
	l.Add(t, "a", 0, consoletest.Garbage)
	l.Replica(t)
	l.AwaitFailed(t, 1)
	l.StoppedDiscard(t, false)

	l.Exec(t, `UPDATE dead_letter_jobs SET state = 'running', created_at = now() - interval '1 h', driven_at = now() + interval '1 h'`)
	require.Contains(t, mustRun(t, l.DB, "dlq", "jobs"), "running")
	l.Exec(t, `UPDATE dead_letter_jobs SET driven_at = now() - interval '30 s'`)
	require.Contains(t, mustRun(t, l.DB, "dlq", "jobs"), "interrupted")
}
