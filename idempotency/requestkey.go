package idempotency

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"regexp"
	"strings"
)

// headerKey returns the key in the header, or "" if the settings allow for its absence.
// It needs no body, so an invalid request is refused before its upload.
func (k *Keys) headerKey(r *http.Request) (string, error) {
	values := r.Header.Values("Idempotency-Key")
	if len(values) == 0 && (k.cfg.FallbackKey != nil || k.cfg.AllowMissingKey) {
		return "", nil
	}
	return parseKey(values)
}

// otherKey returns the key of a request without the header, from [Config.FallbackKey]. If there is no key
// and the settings allow that, keyless is true. The request then gets a random key, so that its
// transaction has the same guards and the same durability as all others.
func (k *Keys) otherKey(ctx context.Context, req *request) (key string, keyless bool, err error) {
	if k.cfg.FallbackKey != nil {
		key = k.cfg.FallbackKey(req.copyForSetting(ctx))
	}
	if key == "" && k.cfg.AllowMissingKey {
		return rand.Text(), true, nil
	}
	key, err = parseKey([]string{key})
	return key, false, err
}

// quotedKey matches a string of RFC 8941, whose only escapes are \" and \\.
var quotedKey = regexp.MustCompile(`^"((?:[^"\\]|\\["\\])*)"$`)

// parseKey accepts a key with quotes, as the IETF's draft writes it, and without, as most clients do.
func parseKey(values []string) (key string, err error) {
	// The longest form of a valid key has a backslash before each character, and two quotes.
	if len(values) != 1 || len(values[0]) > 2*maxKey+2 {
		return "", invalidKey()
	}
	key = values[0]
	if strings.HasPrefix(key, `"`) {
		parts := quotedKey.FindStringSubmatch(key)
		if parts == nil {
			return "", invalidKey()
		}
		key = strings.NewReplacer(`\"`, `"`, `\\`, `\`).Replace(parts[1])
	}
	unprintable := strings.ContainsFunc(key, func(c rune) bool { return c < ' ' || c > '~' })
	if key == "" || len(key) > maxKey || unprintable {
		return "", invalidKey()
	}
	return key, nil
}

func invalidKey() error {
	return refuse(http.StatusBadRequest, fmt.Sprintf("Send one Idempotency-Key header with 1 to %d printable ASCII characters.", maxKey))
}
