package console_test

import (
	"bytes"
	"fmt"
	"html"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/console"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/codectest"
	"github.com/semel-go/semel/internal/testkit/consoletest"
	"github.com/semel-go/semel/internal/testkit/services"
)

func (v *visitor) payload() *page {
	v.t.Helper()
	return v.get("message?letter=1").press("Show payload")
}

func TestPayload_LookIsRecordedFirst(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.KillOrders(t, 1, 1)
	ann := b.visit(t, "ann")

	file := ann.payload().says(http.StatusOK, "secret-1").press("Download")
	require.Equal(t, string(consoletest.Order(1).Payload), file.html)
	require.Equal(t, "application/octet-stream", file.header.Get("Content-Type"))
	require.EqualValues(t, 2, b.Count(t, `SELECT count(*) FROM decisions WHERE action = 'look' AND decided_by = 'ann' AND dead_letter_id = 1`))

	b.Exec(t, `ALTER TABLE decisions ADD CHECK (false) NOT VALID`)
	require.NotContains(t, ann.payload().says(http.StatusServiceUnavailable).html, "secret-1")
}

func TestPayload_Kinds(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name, payload, want string
		wantEditable        bool
	}{
		{name: "Binary", payload: "\x00\xffAB", want: "00 ff 41 42"},
		{name: "Large", payload: strings.Repeat("語", 100_000), want: "the first 65,535 of 300,000 bytes"},
		{name: "Empty", want: "It is empty", wantEditable: true},
		{name: "InvisibleInText", payload: "a\u202eb", want: `a\u202eb`},
		{name: "InvisibleInJSON", payload: "\"a\u202eb\"", want: `"a\u202eb"`, wantEditable: true},
		{name: "MixedLineEnds", payload: "a\r\nb\nc", want: "a b c"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			msg := consoletest.Order(1)
			msg.Payload = []byte(tt.payload)
			b.Kill(t, msg)

			p := b.visit(t, "ann").payload().says(http.StatusOK, tt.want)

			require.Equal(t, tt.wantEditable, textField.MatchString(p.html))
			require.Equal(t, tt.payload, p.press("Download").html)
		})
	}
}

func TestPayload_Edit(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.KillOrders(t, 1, 1)
	b.Work(t)
	ann, ben := b.visit(t, "ann").payload(), b.visit(t, "ben").payload()
	const label = "Replay 1 corrected"

	ann.press(label, "payload", string(consoletest.Order(1).Payload)).says(http.StatusBadRequest, "unchanged")
	wrong := ann.press(label, "payload", `{"card": corrected}`).says(http.StatusBadRequest, "not valid JSON")
	require.Equal(t, `{"card": corrected}`, html.UnescapeString(textField.FindStringSubmatch(wrong.html)[1]))
	wrong.press(label, "payload", "{\r\n\"card\": \"corrected\"}").await("It was handled").says(http.StatusOK, "after a replay by ann, with a corrected payload.")
	ben.press(label, "payload", `"corrected too"`).says(http.StatusConflict, "ann decided first")

	require.EqualValues(t, 1, b.Count(t, `SELECT count(*) FROM effects`))
	require.EqualValues(t, 1, b.Count(t, `SELECT count(*) FROM effects WHERE payload = $1`, []byte("{\n\"card\": \"corrected\"}")))
	require.EqualValues(t, 2, b.Count(t, `SELECT count(*) FROM decisions WHERE detail = 'to edit'`), "each refused draft shows the payload again")
	ann.get("decisions").says(http.StatusOK, "annedited the payload")
	ann.payload().says(http.StatusOK, "Original, replaced by ann", "secret-1")
}

func TestPayload_Codec(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	codec := codectest.New("key-1")
	service := consoletest.New(t, codec)
	service.KillOrders(t, 1, 1)
	_, with := serve(t, service.Pool, console.Config{Schema: service.Schema, Authorize: consoletest.Authorize, Codec: codec})
	_, without := serve(t, service.Pool, console.Config{Schema: service.Schema, Authorize: consoletest.Authorize})

	visit(t, without+"/ann/").payload().says(http.StatusConflict, "The payload is encoded")
	visit(t, with+"/ann/").payload().says(http.StatusOK, "secret-1").press("Replay 1 corrected", "payload", `"corrected"`).says(http.StatusOK)

	require.Zero(t, service.Count(t, `SELECT position('corrected' IN payload) FROM dead_letters`))
}

// A producer puts HTML and bidi controls into every field of a message.
// Each page shows them as text.
func TestPages_TextStaysText(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const hostile, shown = "<script>\"'\u202e\x1b</textarea>", `<script>"'\u202e\x1b</textarea>`
	b := setup(t)
	b.Kill(t, &handler.Message{
		ID: hostile, Type: hostile, Key: []byte(hostile), CorrelationID: hostile, ContentType: hostile,
		Payload: bytes.ReplaceAll([]byte(hostile), []byte("\x1b"), nil), Origin: handler.Origin{Topic: hostile},
		Headers: handler.Headers{{Name: "error", Value: []byte(hostile)}, {Name: hostile}},
	})
	b.Quarantine(t, "<script>", hostile)
	require.NoError(t, b.Inbox.FlushActivity(t.Context()))
	ann := b.visit(t, "ann")

	for _, p := range []*page{
		ann.get(""), ann.get("dead"), ann.cause(), ann.get("outbox"), ann.get("outbox").follow("OrderPacked"), ann.get("message?letter=1"), ann.payload(),
		ann.get("message?q=" + url.QueryEscape(hostile)), ann.get("message?q=x" + url.QueryEscape(hostile)),
	} {
		p.says(http.StatusOK, shown)
		require.NotContains(t, p.html, "<script>")
		require.NotRegexp(t, "[\u202e\x1b]", textOf(p.html))
	}
}

// Only a payload that is one JSON document must stay one after an edit.
func TestPayload_EditOfOtherFormats(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const lines = "{\"a\": 1}\n{\"a\": 2}\n"
	b := setup(t)
	for i, tt := range []struct {
		contentType, payload, draft string
		want                        int
	}{
		{"application/x-ndjson", lines, lines + "{}\n", http.StatusOK},
		{"application/x-ndjson", "{}\n", lines, http.StatusOK},
		{"application/json", lines, lines + "{}\n", http.StatusOK},
		{"application/json", "{\"a\": 1}\n{\"a\": \n", lines, http.StatusOK},
		{"application/json", "{}", lines, http.StatusBadRequest},
		{"text/plain", "12345", "12345-A", http.StatusOK},
		{"", "12345", "012345", http.StatusOK},
		{"", "[1]", "[1", http.StatusBadRequest},
		{"application/json", "12345", "012345", http.StatusBadRequest},
		{"Application/CloudEvents+JSON; charset=utf-8", `{"a": 1,}`, `{"a": 1`, http.StatusBadRequest},
	} {
		msg := consoletest.Order(i)
		msg.ContentType, msg.Payload = tt.contentType, []byte(tt.payload)
		b.Kill(t, msg)

		p := b.visit(t, "ann").get("message?q="+msg.ID).press("Show payload").press("Replay 1 corrected", "payload", tt.draft)

		require.Equal(t, tt.want, p.status, tt)
	}
}

// A confirmation covers the warnings that the operator has seen. A mistake in the new payload needs its own.
func TestPayload_ConfirmationCoversOnlyItsWarnings(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.FailAfterCall(t, 1)
	const label = "Replay 1 corrected"

	b.visit(t, "ann").payload().press(label, "payload", "{7", "confirm", "1").says(http.StatusBadRequest, "is already done", "not valid JSON").
		press(label, "payload", "{7", "confirm", "1").says(http.StatusOK, "ann replayed it")
}

// Config.Key could not decode a payload, so its dead letter has no key, and later messages have passed it. The
// forms for a replay and an edit warn of that, but only if the consumer keeps an order.
func TestLetter_WithoutAKey(t *testing.T) {
	t.Parallel()

	const warning = "its order was not kept"
	b := setup(t)
	msg := consoletest.Order(1)
	msg.Key = nil
	keyless, keyed := fmt.Sprint("message?letter=", b.Kill(t, msg)), fmt.Sprint("message?letter=", b.Kill(t, consoletest.Order(2)))
	ann := b.visit(t, "ann")

	b.Exec(t, `UPDATE consumers SET settings = '{"ordering": "best_effort"}'`)
	ann.get(keyless).omits(warning)

	b.Exec(t, `UPDATE consumers SET settings = '{"ordering": "strict"}'`)
	ann.get(keyless).says(http.StatusOK, warning).press("Show payload").says(http.StatusOK, warning)
	ann.get(keyed).omits(warning)
}
