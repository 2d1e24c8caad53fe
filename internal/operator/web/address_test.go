package web_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/web"
)

// The origin must equal the browser's, which has no capitals and no default port.
func TestParseAddress(t *testing.T) {
	t.Parallel()

	for text, want := range map[string]string{
		"":                                "",
		"https://ops.example":             "https://ops.example/",
		"HTTPS://Ops.Example:443/Semel":   "https://ops.example/Semel/",
		"http://ops.example:80/a/b/":      "http://ops.example/a/b/",
		"http://ops.example:8080":         "http://ops.example:8080/",
		"https://ops.example:80":          "https://ops.example:80/",
		"https://[2001:DB8::1]:8443/a%20": "https://[2001:db8::1]:8443/a%20/",
	} {
		address, err := web.ParseAddress(text)
		require.NoError(t, err, text)
		require.Equal(t, want, address.String())
	}
	for _, text := range []string{
		"ops.example", "ops.example:443", "/semel/", "ftp://ops.example", "https://", "https://ann:secret@ops.example", "https://ann:secret",
		"https://ops.example/?secret", "https://ops.example/#secret", "https://büro.example", "https://ops.example//other.example", "https://ops.example:99999",
	} {
		_, err := web.ParseAddress(text)
		require.Error(t, err, text)
		require.NotContains(t, err.Error(), "secret")
	}
}

// Two consoles on one host differ by their port in the browser, which a proxy may hide from the console.
func TestAddress_CookieName(t *testing.T) {
	t.Parallel()

	for _, tt := range []struct{ public, host, want string }{
		{"", "localhost:8642", "session_8642"},
		{"", "[::1]:9000", "session_9000"},
		{"", "[::1]", "session"},
		{"https://ops.example:8443/semel/", "127.0.0.1:8642", "session_8443"},
		{"https://ops.example/", "127.0.0.1:8642", "session"},
	} {
		address, err := web.ParseAddress(tt.public)
		require.NoError(t, err)
		require.Equal(t, tt.want, address.CookieName(&http.Request{Host: tt.host}, "session"))
	}
}
