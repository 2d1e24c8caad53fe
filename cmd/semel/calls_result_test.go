package main_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

// resolveWith resolves the call of a1 as done, with a file of these bytes.
func resolveWith(t *testing.T, s *shop, content string, args ...string) result {
	t.Helper()
	file := filepath.Join(t.TempDir(), "result")
	require.NoError(t, os.WriteFile(file, []byte(content), 0o600))
	return s.semel(t, append([]string{"calls", "resolve", "-consumer", "shipping", "a1", "-done", "-result", file}, args...)...)
}

const storedResult = `SELECT encode(result, 'escape') FROM calls`

// A shell or an editor adds bytes to a file, which the handler must not commit as the provider's response.
func TestCallsResolve_ResultFile(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	s := newShop(t)
	stageUnknownCall(t, s)
	for content, want := range map[string]string{
		"captured\n":         `the result "captured" of 8 bytes`,
		"\ufeffcaptured\r\n": `the result "captured" of 8 bytes`,
		"a\tb\r\nc\n\n":      `the result "a\tb\r\nc\n" of 7 bytes`,
		"captured \n":        "ends with white space",
		"\xff\xfeo\x00k\x00": "is not UTF-8 text",
		"o\x00k\x00":         "is not UTF-8 text",
		"ok\x1b":             "is not UTF-8 text",
		"":                   "the result is empty",
		"\n":                 "the result is empty",
	} {
		r := resolveWith(t, s, content)
		require.Contains(t, r.stdout+r.stderr, want, "%q", content)
	}
	require.Contains(t, resolveWith(t, s, "", "-exact").stdout, `the result "" of 0 bytes`)

	require.Zero(t, resolveWith(t, s, "captured\n", "-yes").code)
	require.Equal(t, "captured", valueOf(t, s.db, storedResult))
	require.Zero(t, resolveWith(t, s, "\x00ok\n", "-exact", "-yes").code)
	require.Equal(t, "\\000ok\n", valueOf(t, s.db, storedResult))
}

// An operator's result can be replaced while its message is dead or waiting, but not while a process has taken it.
func TestCallsResolve_ReplacesAnEnteredResult(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	s := newShop(t)
	stageUnknownCall(t, s)
	require.Zero(t, resolveWith(t, s, "capt", "-yes").code)
	require.Contains(t, mustRun(t, s.db, "calls", "list"), "a1")

	require.Zero(t, resolveWith(t, s, "captured", "-yes").code)
	mustRun(t, s.db, "dlq", "replay", "1", "-yes")

	require.Contains(t, unwrapped(resolveWith(t, s, "declined", "-yes").stdout), "This replaces the decision of")
	s.exec(t, `UPDATE inbox_messages SET lease_owner = gen_random_uuid(), ready_at = now() + interval '1 hour'`)

	require.Contains(t, resolveWith(t, s, "refunded", "-yes").stdout, "its message is running at this moment")
	require.Equal(t, "declined", valueOf(t, s.db, storedResult))
}

// An operator allows a retry, and the provider then responds. That response is the provider's, although the
// call names the operator. No decision changes it, also after the message is discarded.
func TestCallsResolve_KeepsTheProvidersResult(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	s := newShop(t)
	stageUnknownCall(t, s)
	resolve := func(answer string) result {
		return s.semel(t, "calls", "resolve", "-consumer", "shipping", "a1", answer, "-yes")
	}
	require.Zero(t, resolve("-retry").code)
	s.exec(t, `UPDATE calls SET state = 2, result = 'captured', epoch = epoch + 1`)
	require.Equal(t, 1, resolveWith(t, s, "declined", "-yes").code)

	mustRun(t, s.db, "dlq", "discard", "1", "-yes")
	for _, refused := range []result{resolve("-retry"), resolve("-not-done"), resolveWith(t, s, "declined", "-yes")} {
		require.Equal(t, 1, refused.code)
		require.Contains(t, refused.stdout, "it is known to be done")
	}
	require.Zero(t, resolve("-done").code)
	require.Equal(t, 1, resolveWith(t, s, "declined", "-yes").code)
	require.Equal(t, "captured", valueOf(t, s.db, storedResult))
}

// A discard lists a done call again. If only an operator has said that it was done, that can be corrected.
// Entering a response once allowed the same for a call that the provider had confirmed, so a reopening
// charged again.
func TestCallsResolve_NotDoneAfterADiscard(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const (
		notKept = `UPDATE calls SET state = 2, error = 'too large'`
		empty   = `UPDATE calls SET state = 2, error = NULL, result = ''`
		confirm = "" // -done without a result
		discard = "discard"
		reopen  = "reopen"
	)
	tests := []struct {
		name     string
		provider string   // stores the provider's confirmation
		steps    []string // the operator's results and other actions, before the last discard
	}{
		{name: "Operator", steps: []string{"captured"}},
		{name: "OperatorReplaces", steps: []string{"capt", "captured"}},
		{name: "OperatorAddsLater", steps: []string{confirm, "captured"}},
		{name: "OperatorConfirmsAgain", steps: []string{"captured", discard, confirm, reopen}},
		{name: "NotKept", provider: notKept, steps: []string{"captured"}},
		{name: "NotKeptAndLeftOut", provider: notKept, steps: []string{confirm}},
		{name: "NotKeptAndReplaced", provider: notKept, steps: []string{"capt", "captured"}},
		{name: "NotKeptAndDiscarded", provider: notKept, steps: []string{discard, "captured", reopen}},
		{name: "Empty", provider: empty, steps: []string{"captured"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			s := newShop(t)
			stageUnknownCall(t, s)
			if tt.provider != "" {
				s.exec(t, tt.provider)
			}
			for _, step := range append(tt.steps, discard) {
				switch step {
				case discard:
					mustRun(t, s.db, "dlq", "discard", "1", "-yes")
				case reopen:
					mustRun(t, s.db, "dlq", "replay", "-reopen", "1", "-yes")
				case confirm:
					mustRun(t, s.db, "calls", "resolve", "-consumer", "shipping", "a1", "-done", "-yes")
				default:
					require.Zero(t, resolveWith(t, s, step, "-yes").code, step)
				}
			}

			preview := s.semel(t, "calls", "resolve", "-consumer", "shipping", "a1", "-not-done")
			r := s.semel(t, "calls", "resolve", "-consumer", "shipping", "a1", "-not-done", "-yes")

			if tt.provider == "" {
				require.Contains(t, preview.stdout, "would mark as not done")
				require.Contains(t, r.stdout, "1 of 1 marked as not done")
				return
			}
			require.NotContains(t, preview.stdout, "would mark")
			require.Contains(t, preview.stderr, "-yes would change nothing")
			require.Equal(t, 1, r.code)
			require.Contains(t, r.stdout, "it is known to be done")
			mustRun(t, s.db, "dlq", "replay", "-reopen", "1", "-yes")
			require.Equal(t, "done", valueOf(t, s.db, `SELECT call_state_name(state) FROM calls`))
		})
	}
}

// A proxy has answered a call. The preview shows that result, and -yes makes the outcome unknown without
// erasing it. The provider's result cannot be rejected while its message is queued.
func TestCallsResolve_NotFromProvider(t *testing.T) {
	t.Parallel()

	s := newShop(t)
	stageUnknownCall(t, s)
	s.exec(t, `UPDATE calls SET state = 2, error = NULL, result = '<html>gateway'`)
	resolve := func(args ...string) result {
		return s.semel(t, append([]string{"calls", "resolve", "-consumer", "shipping", "a1"}, args...)...)
	}
	require.Contains(t, resolve("-not-done").stdout, "use -not-from-provider")

	preview := resolve("-not-from-provider").stdout
	require.Contains(t, preview, "<html>gateway")
	require.Contains(t, preview, "-yes confirms it")
	require.Contains(t, resolve("-not-from-provider", "-yes").stdout, "now has a call with an unknown outcome")
	require.Equal(t, "unknown <html>gateway", valueOf(t, s.db, `SELECT call_state_name(state) || ' ' || encode(result, 'escape') FROM calls`))
	require.Contains(t, unwrapped(resolve("-done").stdout), "has rejected the stored result")

	s.exec(t, `UPDATE calls SET state = 2, error = NULL`)
	mustRun(t, s.db, "dlq", "replay", "1", "-yes")
	require.Contains(t, resolve("-not-from-provider", "-yes").stdout, "only while its message is an open dead letter")
}

// An operator has resolved a deposit as done, and a later call of that message is unknown. The command that
// resolves the later call runs twice, which must not mark the deposit as not done.
func TestCallsResolve_RepeatLeavesAnotherCallAlone(t *testing.T) {
	t.Parallel()

	s := newShop(t)
	stageUnknownCall(t, s)
	s.exec(t, `INSERT INTO calls (consumer_id, message_id, message_text, step, idempotency_key, state, resolved_by, epoch, entered_epoch, done_by_operator, updated_at)
		SELECT consumer_id, message_id, message_text, 'deposit', 'key', 2, 'ann', 2, 2, true, created_at - interval '1 hour' FROM calls`)
	const deposit = `SELECT call_state_name(state) FROM calls WHERE step = 'deposit'`
	notDone := []string{"calls", "resolve", "-consumer", "shipping", "a1", "-not-done", "-yes"}
	mustRun(t, s.db, notDone...)

	repeat := s.semel(t, notDone...)

	require.Equal(t, "done", valueOf(t, s.db, deposit))
	require.Contains(t, repeat.stderr, "choose one with -step")

	mustRun(t, s.db, append(notDone, "-step", "deposit")...)
	require.Equal(t, "failed", valueOf(t, s.db, deposit))
}

// An operator has allowed a call to be sent again. Each command that would run its message says that the
// provider may act twice, and that -yes confirms it.
func TestReplay_WarnsOfASecondRequest(t *testing.T) {
	t.Parallel()

	s := newShop(t)
	stageUnknownCall(t, s)
	payload := filepath.Join(t.TempDir(), "payload")
	require.NoError(t, os.WriteFile(payload, []byte(`{}`), 0o600))
	mustRun(t, s.db, "calls", "resolve", "-consumer", "shipping", "a1", "-retry", "-yes")
	requireWarning := func(args ...string) {
		preview := unwrapped(s.semel(t, args...).stdout)
		require.Contains(t, preview, "it may act twice", args)
		require.Contains(t, preview, "-yes confirms it", args)
	}

	requireWarning("dlq", "replay", "1")
	requireWarning("dlq", "replay", "-consumer", "shipping")
	requireWarning("dlq", "edit", "1", "-payload", payload)
	mustRun(t, s.db, "dlq", "discard", "1", "-yes")
	requireWarning("dlq", "replay", "-reopen", "1")
}
