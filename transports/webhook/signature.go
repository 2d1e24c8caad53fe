package webhook

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// These limits bound the work that an unauthenticated request can cause.
const (
	maxHeaderBytes = 4 << 10
	maxQueryBytes  = 8 << 10
	maxSignatures  = 32
	maxSecrets     = 8
)

// A preset's verify returns these errors. [refusal] maps each to its response.
var (
	errUnsigned  = errors.New("signature is missing")
	errRepeated  = errors.New("a signed header came more than once")
	errMalformed = errors.New("signature is malformed")
	errWrong     = errors.New("signature is wrong")
	errTooMany   = errors.New("body has too many parts")
)

// checkError adds a description of the failed check to an error of verify. Only the log shows it, not the
// response. The description must quote no part of the request. The request is untrusted, and the handler
// keeps a log limiter for each distinct description, so their number must stay small.
type checkError struct {
	kind  error
	check string
}

func (e *checkError) Error() string { return e.kind.Error() + ": " + e.check }
func (e *checkError) Unwrap() error { return e.kind }

var errNoUnixTime = &checkError{errMalformed, "the signed time is not a Unix time in the expected unit"}

// singleHeader returns the value of a header that must occur exactly once. With two
// values, another component could use the one that was not verified.
func singleHeader(h http.Header, name string) (string, error) {
	lines := h[name] // name must be canonical
	switch {
	case len(lines) > 1:
		return "", &checkError{errRepeated, name + " is repeated"}
	case len(lines) == 0 || lines[0] == "":
		return "", &checkError{errUnsigned, name + " is missing"}
	case len(lines[0]) > maxHeaderBytes:
		return "", &checkError{errMalformed, name + " is too long"}
	}
	return lines[0], nil
}

// singleHeaderEach calls [singleHeader] for each name, and returns the values in that order.
func singleHeaderEach(h http.Header, names ...string) ([]string, error) {
	lines := make([]string, len(names))
	for i, name := range names {
		var err error
		lines[i], err = singleHeader(h, name)
		if err != nil {
			return nil, err
		}
	}
	return lines, nil
}

// blanks may surround the parts of a list in a header. Proxies add them when they join a list.
const blanks = " \t"

// splitList cuts text at every separator, and removes the blanks around each part.
func splitList(text, separator string) ([]string, error) {
	if separator == "" {
		return []string{strings.Trim(text, blanks)}, nil
	}
	parts := strings.SplitN(text, separator, maxSignatures+1)
	if len(parts) > maxSignatures {
		return nil, errMalformed
	}
	for i, part := range parts {
		parts[i] = strings.Trim(part, blanks)
	}
	return parts, nil
}

// cutPrefix is [strings.CutPrefix] for a part from [splitList]. A configured prefix may begin
// with a blank, which the part has lost.
func cutPrefix(part, prefix string) (rest string, found bool) {
	return strings.CutPrefix(part, strings.TrimLeft(prefix, blanks))
}

// key signs with one secret.
type key struct {
	secret []byte
	hash   func() hash.Hash
}

func (k key) sum(parts ...[]byte) []byte {
	mac := hmac.New(k.hash, k.secret)
	for _, part := range parts {
		mac.Write(part)
	}
	return mac.Sum(nil)
}

// decodeSecrets decodes the secrets of a provider that signs with HMAC-SHA256.
func decodeSecrets(form Encoding, secrets []string) (keys []key, err error) {
	err = checkSecrets(secrets, func(secret string) error {
		raw := form.bytes(secret)
		if len(raw) == 0 {
			return fmt.Errorf("is not valid %s", form)
		}
		keys = append(keys, key{raw, sha256.New})
		return nil
	})
	return keys, err
}

// verifyAny returns nil if one of the signatures is the HMAC of the parts in signed, under one of the keys.
// Each comparison takes constant time.
func verifyAny(keys []key, signatures [][]byte, signed ...[]byte) error {
	if len(signatures) == 0 {
		return errMalformed
	}
	for _, k := range keys {
		want := k.sum(signed...)
		for _, got := range signatures {
			if hmac.Equal(want, got) {
				return nil
			}
		}
	}
	return errWrong
}

// parseUnixTime parses a Unix time that has only digits and no leading zero. The text is signed together with
// its neighbours, so an attacker may be able to move a digit between them and keep the signature. With only
// one form for each time, such a move always changes the time.
func parseUnixTime(text string, unit time.Duration) (time.Time, error) {
	digits := 10 // of seconds, until the year 2286
	if unit == time.Millisecond {
		digits = 13
	}
	if text == "" || len(text) > digits || text[0] == '0' {
		return time.Time{}, errNoUnixTime
	}
	for i := range len(text) {
		if text[i] < '0' || text[i] > '9' {
			return time.Time{}, errNoUnixTime
		}
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return time.Time{}, errNoUnixTime
	}
	if unit == time.Millisecond {
		return time.UnixMilli(n), nil
	}
	return time.Unix(n, 0), nil
}

// checkSecrets reports invalid secrets by position and never quotes them. It calls check for each secret
// whose text looks right. An error of check continues the words "secret N", as in "is too short".
func checkSecrets(secrets []string, check func(secret string) error) error {
	var errs []error
	switch n := len(secrets); {
	case n == 0:
		errs = append(errs, errors.New("no secret is given"))
	case n > maxSecrets:
		errs = append(errs, fmt.Errorf("%d secrets are given; at most %d may be valid at once", n, maxSecrets))
	}
	for i, secret := range secrets {
		err := checkSecretText(secret)
		if err == nil {
			err = check(secret)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("secret %d %w", i+1, err))
		}
	}
	return errors.Join(errs...)
}

// checkSecretText detects common mistakes in loading a secret from a file or a
// variable.
func checkSecretText(secret string) error {
	if secret == "" {
		return errors.New("is empty")
	}
	if strings.TrimFunc(secret, unicode.IsSpace) != secret {
		return errors.New("begins or ends with white space: check how it is loaded")
	}
	return nil
}

// fromHex returns nil for invalid input.
func fromHex(text string) []byte {
	raw, err := hex.DecodeString(text)
	if err != nil {
		return nil
	}
	return raw
}

// fromBase64 returns nil unless text is canonical base64. Padding is optional.
func fromBase64(encoding *base64.Encoding, text string) []byte {
	raw, err := encoding.WithPadding(base64.NoPadding).Strict().DecodeString(strings.TrimRight(text, "="))
	if err != nil || strings.ContainsAny(text, "\r\n") {
		return nil
	}
	return raw
}
