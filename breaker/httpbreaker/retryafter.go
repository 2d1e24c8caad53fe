package httpbreaker

import (
	"net/http"
	"strings"
	"time"
)

// longestDelay caps Retry-After.
const longestDelay = 24 * time.Hour

// retryAfter parses Retry-After as seconds or a date. A date is relative to the
// Date header, if present, because the clocks may differ.
func retryAfter(header http.Header, now time.Time) (delay time.Duration, ok bool) {
	text := strings.TrimSpace(header.Get("Retry-After"))
	if seconds, ok := parseSeconds(text); ok {
		return seconds, true
	}
	at, err := http.ParseTime(text)
	if err != nil {
		return 0, false
	}
	if sent, err := http.ParseTime(header.Get("Date")); err == nil {
		now = sent
	}
	return min(max(at.Sub(now), 0), longestDelay), true
}

// parseSeconds parses any number of decimal digits, saturating at longestDelay.
func parseSeconds(text string) (time.Duration, bool) {
	if text == "" {
		return 0, false
	}
	var delay time.Duration
	for _, digit := range []byte(text) {
		if digit < '0' || digit > '9' {
			return 0, false
		}
		delay = min(10*delay+time.Duration(digit-'0')*time.Second, longestDelay)
	}
	return delay, true
}
