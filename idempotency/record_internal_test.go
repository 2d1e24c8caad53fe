package idempotency

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

// Later releases must read this form.
func TestStoredForm(t *testing.T) {
	t.Parallel()

	const stored = `"Date"` + "\n" + `"Link" "a \"b\"" "M\xfcller"` + "\n\n" + "body\n\n\x00"
	resp := &response{status: 201, header: http.Header{"Link": {`a "b"`, "M\xfcller"}, "Date": {}}, body: []byte("body\n\n\x00")}

	require.Equal(t, stored, string(resp.marshal()))
	read, err := unmarshal(201, []byte(stored))
	require.NoError(t, err)
	require.Equal(t, resp, read)
}

// Any response survives its stored form, and no stored bytes make the decoder panic.
func FuzzStoredForm(f *testing.F) {
	services.Slow(f)
	f.Add("Link", "a", []byte("\"Link\" \"a\"\n\nbody"))
	f.Add("", "\n\n\xff\"", []byte(" \n\n"))
	f.Add("a b", "", []byte("'a' `b`\n\"\\x\n"))
	f.Fuzz(func(t *testing.T, name, value string, content []byte) {
		if _, err := unmarshal(200, content); err != nil {
			require.Equal(t, errDamaged, err)
		}
		if strings.EqualFold(name, "Set-Cookie") {
			return
		}
		read, err := unmarshal(200, (&response{header: http.Header{name: {value, name}}, body: content}).marshal())
		require.NoError(t, err)
		require.Equal(t, http.Header{name: {value, name}}, read.header)
		require.Equal(t, string(content), string(read.body))
	})
}
