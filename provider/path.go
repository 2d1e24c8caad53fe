package provider

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
)

// A path often holds a user's text, and sometimes a secret. So no error of this file quotes it.

var errUnescaped = errors.New(`it has "#", a space or another character that must be escaped: put variable text into Request.Params`)

// joinURL returns the URL of a request. It refuses a path that could address another resource than its author meant.
func joinURL(base, pattern string, params []string) (string, error) {
	path, err := fillPath(pattern, params)
	if err != nil {
		return "", err
	}
	beforeQuery, _, _ := strings.Cut(path, "?")
	if beforeQuery != "" {
		if err := checkSegments(beforeQuery); err != nil {
			return "", err
		}
		base = strings.TrimRight(base, "/")
	}
	return base + path, checkEscapes(base + path)
}

// fillPath replaces each pair of braces by the next of params.
func fillPath(pattern string, params []string) (string, error) {
	if braces := strings.Count(pattern, "{"); braces != len(params) {
		return "", fmt.Errorf("it has braces for %d values, but Params has %d", braces, len(params))
	}
	var path strings.Builder
	escape := url.PathEscape
	for i, param := range params {
		literal, rest, _ := strings.Cut(pattern, "{")
		name, rest, isClosed := strings.Cut(rest, "}")
		switch {
		case !isClosed || strings.Contains(name, "{"):
			return "", errors.New("a brace is not closed")
		case param == "":
			return "", fmt.Errorf("the value Params[%d] is empty", i)
		case strings.Contains(literal, "?"):
			escape = url.QueryEscape
		}
		path.WriteString(literal)
		path.WriteString(escape(param))
		pattern = rest
	}
	return path.String() + pattern, nil
}

// checkSegments refuses the segments that a server or a proxy may remove.
func checkSegments(path string) error {
	switch {
	case !strings.HasPrefix(path, "/"): // it could change the host
		return errors.New(`it must begin with "/"`)
	case strings.Contains(path, "//"):
		return errors.New(`it has "//", probably because a variable part is empty`)
	}
	for segment := range strings.SplitSeq(path, "/") {
		if text, _ := url.PathUnescape(segment); text == "." || text == ".." {
			return errors.New(`it has a segment "." or ".."`)
		}
	}
	return nil
}

// checkEscapes refuses a URL that net/http would not send as it is written.
func checkEscapes(rawURL string) error {
	u, err := url.Parse(rawURL)
	if err != nil || strings.Contains(rawURL, "#") {
		return errUnescaped
	}
	// After one unescaped character, package url escapes the whole path anew, and turns each %2F into a slash.
	isRewritten := u.RawPath != "" && u.RawPath != u.EscapedPath()
	if isRewritten || strings.ContainsFunc(u.RawQuery, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return errUnescaped
	}
	return nil
}
