// Package redact removes the secrets of URLs from the texts of errors.
//
// An HTTP client quotes the whole URL in its errors, and a URL's user, password, path or query may be
// a credential. Semel logs and stores the errors of user code, so it keeps only scheme and host.
package redact

import (
	"fmt"
	"net/url"
	"regexp"
	"strconv"
	"strings"
)

// URLs returns err with the text that [Text] gives it. The result wraps err, or is err itself if its
// text is already safe. The wrapped errors keep their texts, so pass each to Text before you show it.
func URLs(err error) (safe error) {
	if err == nil {
		return nil
	}
	defer func() {
		if recover() != nil { // a user's error whose methods panic has no text that could leak
			safe = err
		}
	}()
	if text := Text(err); text != err.Error() {
		return &redactedError{text: text, err: err}
	}
	return err
}

// Panic returns the text of a panic's value, with its URLs cut as by [Text].
func Panic(value any) string {
	err, ok := value.(error)
	if !ok {
		err = fmt.Errorf("%v", value)
	}
	return fmt.Sprint(URLs(err)) // fmt survives an Error method that panics
}

type redactedError struct {
	text string
	err  error
}

func (e *redactedError) Error() string { return e.text }
func (e *redactedError) Unwrap() error { return e.err }

// Parts of patterns. An error that is formatted with %q has its own quotes escaped, so each pattern for
// quoted text has a second form.
const (
	restOfQuote        = `(?:[^"\\]|\\.)*"`
	restOfEscapedQuote = `(?:[^"\\]|\\\\(?:\\.|[^"\\]))*\\"`
	quoted             = `(?:"` + restOfQuote + `|\\"` + restOfEscapedQuote + `)`

	scheme     = `(?i:https?|wss?):\\?/\\?/` // JSON may escape a slash
	beforePath = `(?:[^"/?]*[^":/?\\])?[/?]`
)

var (
	// anyURL matches a URL with its quotes, within which it may have spaces. A URL without quotes ends at
	// a space, and the punctuation before that space belongs to the sentence.
	anyURL = regexp.MustCompile(`\\"` + scheme + restOfEscapedQuote + `|"` + scheme + restOfQuote +
		`|` + scheme + `(?:[^\s"\\]|\\[^\s"])*[^\s"\\:;,.)>']`)

	// schemeless matches the URL of a formatted [url.Error] if it lacks its scheme.
	schemeless = regexp.MustCompile(`\b(parse|Get|Head|Post|Put|Patch|Delete) ` +
		`(?:"` + beforePath + restOfQuote + `|(\\)"` + beforePath + restOfEscapedQuote + `): `)

	// malformed matches other quotes of the standard library. An invalid port is often the beginning
	// of a password with a slash, and the Location is that of a redirect.
	malformed = regexp.MustCompile(`(invalid port) ` + quoted + `|(Location header) ` + quoted + `: parse ` + quoted)
)

// Text returns the text of err, in which each URL of HTTP or WebSocket has only its scheme and host. That
// includes a provider's link to its documentation, which looks like any other URL. The same holds for the URL
// of each [url.Error], whatever its scheme.
func Text(err error) string {
	text := err.Error()
	if !strings.ContainsAny(text, `"/`) {
		return text
	}
	var replacements []string
	for _, address := range addressesIn(err) {
		replacements = append(replacements, strconv.Quote(address), strconv.Quote(origin(address)))
	}
	text = strings.NewReplacer(replacements...).Replace(malformed.ReplaceAllString(text, "$1$2"))
	text = schemeless.ReplaceAllString(text, `$1 $2"...$2": `)
	return anyURL.ReplaceAllStringFunc(text, func(match string) string {
		if isExample(match) {
			return match
		}
		quote := match[:len(match)-len(strings.TrimLeft(match, `\"`))]
		address := match[len(quote) : len(match)-len(quote)]
		return quote + origin(strings.ReplaceAll(address, `\/`, "/")) + quote
	})
}

// isExample reports whether Semel's own errors show address as an example.
func isExample(address string) bool {
	switch address {
	case "http://host[:port]", "https://host[:port]", "https://host/path", "https://host/account/queue",
		"http://user@localhost:15672", "http://user:password@host:15672",
		"https://login.example.com/token", "https://ops.example.com/semel/", "https://shop.example.com/hook":
		return true
	}
	return false
}

// maxErrors bounds the walk through a cyclic chain.
const maxErrors = 10_000

// addressesIn returns the URL of each [url.Error] that err is or wraps.
func addressesIn(err error) (addresses []string) {
	errs := []error{err}
	for i := 0; i < min(len(errs), maxErrors); i++ {
		if failed, ok := errs[i].(*url.Error); ok && failed != nil { //nolint:errorlint // errors.As finds only the first
			addresses = append(addresses, failed.URL)
		}
		errs = append(errs, unwrap(errs[i])...)
	}
	return addresses
}

// unwrap returns the errors that err wraps, or none if its method panics.
func unwrap(err error) []error {
	defer func() { _ = recover() }()
	switch e := err.(type) { //nolint:errorlint // this walks the chain itself
	case interface{ Unwrap() error }:
		return []error{e.Unwrap()}
	case interface{ Unwrap() []error }:
		return e.Unwrap()
	}
	return nil
}

// origin returns the scheme and host of address, or "..." if it has no host.
func origin(address string) string {
	u, err := url.Parse(address)
	if err != nil || u.Host == "" {
		return "..."
	}
	return u.Scheme + "://" + u.Host
}
