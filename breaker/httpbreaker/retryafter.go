package httpbreaker

import (
	"net/http"
	"strconv"
	"strings"
	"time"
)

// longestDelay caps Retry-After.
const longestDelay = 24 * time.Hour

// retryAfter reads the header Retry-After.
func retryAfter(header http.Header, now time.Time) (delay time.Duration, ok bool) {
	return parseDelay(header.Get("Retry-After"), header, now)
}

// quotaReset returns the time until all used-up quotas of a refused request are renewed.
// Providers describe their quotas in every response, so a quota with requests left does not explain a
// refusal. If the number of remaining requests is missing, the quota counts as used up only in a 429.
func quotaReset(resp *http.Response, now time.Time) (delay time.Duration, ok bool) {
	for _, q := range quotas(resp.Header) {
		remaining, stated := parseNumber(q.remaining)
		usedUp := remaining == 0 && (stated || resp.StatusCode == http.StatusTooManyRequests)
		if reset, valid := parseDelay(q.reset, resp.Header, now); valid && usedUp {
			delay, ok = max(delay, reset), true
		}
	}
	return delay, ok
}

// quota holds the unparsed values that describe one limit. Each may be empty.
type quota struct{ remaining, reset string }

// quotas returns a quota for each known form of headers, also for a form that header does not use.
func quotas(header http.Header) []quota {
	var all []quota
	for _, prefix := range [...]string{"RateLimit-", "X-RateLimit-", "X-Rate-Limit-"} {
		all = append(all, quota{header.Get(prefix + "Remaining"), header.Get(prefix + "Reset")})
	}
	// The IETF's drafts have a list such as `"day";r=0;t=30`, and earlier had `remaining=0, reset=30`.
	text := strings.Join(header.Values("RateLimit"), ",")
	for item := range strings.SplitSeq(text, ",") {
		if reset := parameter(item, ";", "t"); reset != "" {
			all = append(all, quota{parameter(item, ";", "r"), reset})
		}
	}
	return append(all, quota{parameter(text, ",", "remaining"), parameter(text, ",", "reset")})
}

// parameter returns the value of name in a list of name=value, or "".
func parameter(list, separator, name string) string {
	for pair := range strings.SplitSeq(list, separator) {
		if value, ok := strings.CutPrefix(strings.TrimSpace(pair), name+"="); ok {
			return value
		}
	}
	return ""
}

// parseDelay parses seconds, a Unix time or a date. The last two are relative to the
// Date header, if present, because the clocks may differ.
func parseDelay(text string, header http.Header, now time.Time) (time.Duration, bool) {
	var at time.Time
	switch n, ok := parseNumber(text); {
	case !ok:
		at, ok = parseDate(strings.TrimSpace(text))
		if !ok {
			return 0, false
		}
	case isUnixTime(n):
		at = time.UnixMilli(int64(n * 1000))
	case isUnixTime(n / 1000): // a Unix time in milliseconds
		at = time.UnixMilli(int64(n))
	default:
		return time.Duration(min(n, longestDelay.Seconds()) * float64(time.Second)), true
	}
	if sent, ok := parseDate(header.Get("Date")); ok {
		now = sent
	}
	return min(max(at.Sub(now), 0), longestDelay), true
}

// isUnixTime accepts the years 1998 to 2286. As a delay, such a number would exceed 28 years.
func isUnixTime(seconds float64) bool { return seconds >= 9e8 && seconds < 1e10 }

// parseNumber parses a decimal number. The standard allows no fraction, but some providers send one.
func parseNumber(text string) (float64, bool) {
	first, _, _ := strings.Cut(strings.TrimSpace(text), ", ") // a proxy may join repeated headers
	if strings.Trim(first, "0123456789.") != "" {
		return 0, false
	}
	n, err := strconv.ParseFloat(first, 64)
	return n, err == nil
}

// parseDate parses the dates of HTTP, and the usual forms that servers send instead.
func parseDate(text string) (time.Time, bool) {
	if at, err := http.ParseTime(text); err == nil {
		return at, true
	}
	for _, layout := range [...]string{time.RFC1123Z, "Mon, 2 Jan 2006 15:04:05 GMT", "Mon, 2 Jan 2006 15:04:05 UTC", time.RFC3339} {
		if at, err := time.Parse(layout, text); err == nil {
			return at, true
		}
	}
	return time.Time{}, false
}
