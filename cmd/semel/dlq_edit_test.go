package main_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestDLQ_Edit(t *testing.T) {
	t.Parallel()

	s := newShop(t)
	s.send(t, handler.Dead, "a", "a1")
	file := filepath.Join(t.TempDir(), "fixed.json")
	require.NoError(t, os.WriteFile(file, []byte(`{"id": 2}`), 0o600))

	require.Contains(t, s.semel(t, "dlq", "edit", "1", "-payload", file).stdout, "would replace the payload with 9 bytes, keep the original, and replay under the same id and key")
	require.Equal(t, `{"id": 1}`, string(s.letter(t, 1).Message.Payload))
	require.Contains(t, mustRun(t, asRole(t, s.db, "-application"), "dlq", "edit", "1", "-payload", file, "-by", "ann", "-yes"), "1 of 1 edited and queued")

	require.Regexp(t, `(?s)\{"id": 2\}\n\nbefore the edit by ann at .*\{"id": 1\}\n$`, mustRun(t, s.db, "dlq", "show", "1"))
	require.Contains(t, mustRun(t, s.db, "dlq", "show", "1", "-json"), `"payload_before": "{\"id\": 1}"`)
	require.Contains(t, s.semel(t, "dlq", "edit", "1", "-payload", file, "-yes").stdout, "a replay is in progress")
}

// editFromInput edits dead letter 1, with the payload on standard input.
func editFromInput(t *testing.T, s *shop, payload string, args ...string) result {
	t.Helper()
	cmd := program(t.Context(), s.db.URL, append([]string{"dlq", "edit", "1", "-payload", "-", "-schema", s.db.Schema}, args...)...)
	var stdout, stderr strings.Builder
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(payload), &stdout, &stderr
	require.NoError(t, cmd.Start())
	_ = cmd.Wait() // the result has the exit code
	return result{stdout.String(), stderr.String(), cmd.ProcessState.ExitCode()}
}

// An empty file and invalid JSON were accepted without a word, and - was a file name.
func TestDLQ_EditWarns(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const notJSON = "The message is JSON, but the new payload is not valid JSON: see byte 6."
	const notUTF8 = "The new payload is JSON, but not UTF-8"
	s := newShop(t)
	s.send(t, handler.Dead, "a", "a1")
	tests := []struct{ original, edited, warning string }{
		{original: `{"id": 1}`, edited: `{"id": 2}`},
		{original: `{"id": 1}`, edited: `{"id": null}`, warning: "The new payload has 1 null where the original had none: see byte 8."},
		{original: `{"id": 1}`, edited: `{"a": {"id": null}, "b": null}`, warning: "The new payload has 2 nulls where the original had none: see byte 14."},
		{original: `[{"a": null}, {"a": 1}]`, edited: `[{"a": null}, {"a": null}]`, warning: "The new payload has 1 null"},
		{original: `[{"a": 1}, {"a": null}]`, edited: `[{"a": null, "b": "null"}]`},
		{original: `{"id": 1,, "note": null}`, edited: `{"id": 1, "note": null}`},
		{original: `{"id": 1}`, edited: "", warning: "The new payload is empty."},
		{original: `plain`, edited: "\n", warning: "The new payload is empty."},
		{original: `[1]`, edited: `{"id"}`, warning: notJSON},
		{original: `{"id": 1,}`, edited: `{"id"}`, warning: notJSON},
		{original: `{"id": 1}`, edited: "\ufeff" + `{"id": "Müller"}`},
		{original: "\ufeff{}", edited: "\ufeff{1}", warning: strings.Replace(notJSON, "6", "5", 1)},
		{original: `{"id": 1}`, edited: "{\"id\": \"M\xfcller\"}", warning: notUTF8},
		{original: `<id>1</id>`, edited: `<id>2</id>`},
		{original: "{}\n{}\n", edited: "{}\n{}\n{}\n"},
		{original: "{}\n{\n", edited: "{}\n{}\n"},
		{original: `12345`, edited: `12345-A`},
		{original: `<id>1</id>`, edited: "<id>M\xfcller</id>"},
	}
	for _, tt := range tests {
		s.exec(t, `UPDATE dead_letters SET payload = $1`, []byte(tt.original))
		s.exec(t, `UPDATE inbox_messages SET payload = $1`, []byte(tt.original))

		preview := unwrapped(editFromInput(t, s, tt.edited).stdout)

		require.Contains(t, preview, tt.warning, tt)
		require.Equal(t, tt.warning != "", strings.Contains(preview, "warning:"), tt)
	}

	s.exec(t, `INSERT INTO calls (consumer_id, message_id, step, idempotency_key, state)
		VALUES (consumer_id('shipping'), message_id('a1'), 'book', 'k', 2), (consumer_id('shipping'), message_id('a1'), 'mail', 'k', 3),
			(consumer_id('billing'), message_id('a1'), 'charge', 'k', 2)`)
	r := editFromInput(t, s, "<id>\x00</id>", "-yes", "-json")
	require.Zero(t, r.code, r.stderr)
	require.Contains(t, r.stderr, `warning: The call "book" is already done`)
	require.Equal(t, 1, strings.Count(r.stderr, "warning:"))
	require.Equal(t, "<id>\x00</id>", string(s.letter(t, 1).Message.Payload))
}
