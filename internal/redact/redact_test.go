package redact_test

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/redact"
)

func TestURLs(t *testing.T) {
	t.Parallel()

	lost := func(address string) error { return &url.Error{Op: "Post", URL: address, Err: io.EOF} }
	_, unparsed := url.Parse("https://ann:se/cret@bank.example") //nolint:staticcheck // invalid on purpose
	tests := []struct {
		name string
		err  error
		want string
	}{
		{name: "Bare", err: lost("https://secret:***@bank.example:8443/secret?key=secret#secret"), want: `Post "https://bank.example:8443": EOF`},
		{name: "Quotes", err: lost(`https://bank.example/?q="a": secret`), want: `Post "https://bank.example": EOF`},
		{name: "NoScheme", err: fmt.Errorf("pay: %w", lost("bank.example/secret")), want: `pay: Post "...": EOF`},
		{name: "Joined", err: errors.Join(lost("/secret"), lost("ws://chat/secret")), want: "Post \"...\": EOF\nPost \"ws://chat\": EOF"},
		{name: "Flattened", err: errors.New(lost("https://bank.example/secret").Error()), want: `Post "https://bank.example": EOF`},
		{name: "FlattenedNoScheme", err: errors.New(lost("chat:8443/hook/secret").Error()), want: `Post "...": EOF`},
		{
			name: "Unquoted", // as go-retryablehttp writes it
			err:  errors.New("POST https://sms.example/sms?api_key=secret giving up after 5 attempt(s)"),
			want: "POST https://sms.example giving up after 5 attempt(s)",
		},
		{name: "Punctuation", err: errors.New("GET HTTP://[::1]:80/secret: 504 (see 'https://a.example/secret')."), want: "GET http://[::1]:80: 504 (see 'https://a.example')."},
		{name: "WebSocket", err: errors.New("dial wss://ann:secret@chat.example"), want: "dial wss://chat.example"},
		{name: "QuotedWithASpace", err: errors.New(`fetch "https://bank.example/a secret" failed`), want: `fetch "https://bank.example" failed`},
		{name: "QuotedTwice", err: fmt.Errorf("pay: %q", lost(`https://bank.example/?q="a": secret`).Error()), want: `pay: "Post \"https://bank.example\": EOF"`},
		{name: "QuotedTwiceNoScheme", err: fmt.Errorf("pay: %q", lost("chat:8443/hook/secret").Error()), want: `pay: "Post \"...\": EOF"`},
		{name: "QuotedTwiceBadPort", err: fmt.Errorf("%q", unparsed.Error()), want: `"parse \"...\": invalid port after host"`},
		{name: "CutOff", err: errors.New(`Post "https://bank.example/secr`), want: `Post "https://bank.example`},
		{
			name: "InJSON",
			err:  errors.New(`{"a":"at https://bank.example/?a\u0026key=secret","b":"https:\/\/bank.example\/secret"}`),
			want: `{"a":"at https://bank.example","b":"https://bank.example"}`,
		},
		{name: "BeginsLikeAnExample", err: errors.New("POST https://shop.example.com/hook?key=secret"), want: "POST https://shop.example.com"},
		{name: "PasswordWithSlash", err: unparsed, want: `parse "...": invalid port after host`},
		{
			name: "BadRedirect",
			err:  errors.New(`failed to parse Location header "/secret%": parse "/secret%": invalid URL escape "%"`),
			want: `failed to parse Location header: invalid URL escape "%"`,
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			err := redact.URLs(tt.err)

			require.EqualError(t, err, tt.want)
			require.ErrorIs(t, err, tt.err)
			require.Same(t, err, redact.URLs(err), "several layers may redact one error")
		})
	}
}

type cyclicError struct{}

func (*cyclicError) Error() string   { return `order "7": not found` }
func (e *cyclicError) Unwrap() error { return e }

// An error without the URL of a request stays the same value, even if it is hard to inspect.
func TestURLs_OtherErrors(t *testing.T) {
	t.Parallel()

	require.NoError(t, redact.URLs(nil))
	for _, err := range []error{io.EOF, errors.New(`use https:// or "https://bank.example"`), &cyclicError{}, (*url.Error)(nil)} {
		require.Same(t, err, redact.URLs(err))
	}
}

// Semel's own errors show how a URL must look. An example that is cut to its host would mislead.
func TestText_ExamplesInHints(t *testing.T) {
	t.Parallel()

	hint := regexp.MustCompile(`(?:errors\.New|Errorf|usage)\("([^"]*https?://[^"]*)"`)
	root, hints := os.DirFS("../.."), 0
	for _, folder := range []string{"breaker", "cmd", "console", "dedup", "inbox", "internal/operator", "outbox", "transports"} {
		require.NoError(t, fs.WalkDir(root, folder, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(name, ".go") || strings.Contains(name, "test") {
				return err
			}
			source, err := fs.ReadFile(root, name)
			for _, match := range hint.FindAllStringSubmatch(string(source), -1) {
				hints++
				require.Equal(t, match[1], redact.Text(errors.New(match[1])), "add the example of %s to isExample", name)
			}
			return err
		}))
	}
	require.NotZero(t, hints)
}
