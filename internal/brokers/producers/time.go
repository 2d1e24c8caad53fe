package producers

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// A producer may leave a timestamp at zero, or write it in the wrong unit. A unit that is
// too coarse puts today into 1970. A unit that is too fine puts today beyond the year 50,000.
const (
	// earliest is 1971-01-01 and latest is 3000-01-01, in Unix seconds.
	earliest = 31_536_000
	latest   = 32_503_680_000
)

// PlausibleTime reports whether t lies in the years 1971 to 2999. Callers treat any
// other time as unknown, and do not guess its unit.
func PlausibleTime(t time.Time) bool {
	seconds := t.Unix()
	return seconds >= earliest && seconds < latest
}

// ParseTime reads a time from a field that has no fixed form: a date with a time of
// day, or a Unix time. A time without a zone is UTC. It returns the zero time for
// any other text.
func ParseTime(text string) time.Time {
	text = strings.TrimSpace(text)
	if at, ok := parseUnix(text); ok {
		return at
	}
	for _, layout := range [...]string{time.RFC1123Z, "Mon, 02 Jan 2006 15:04:05 GMT"} {
		if at, err := time.Parse(layout, text); err == nil {
			return at
		}
	}
	return parseISO(text)
}

// parseUnix takes the unit from the number of digits. From 2001 to 2262, seconds have 10,
// milliseconds 13, microseconds 16 and nanoseconds 19. Any other number may be a counter.
func parseUnix(text string) (time.Time, bool) {
	const nanoDigits = 19
	whole, fraction, _ := strings.Cut(text, ".")
	if !slices.Contains([]int{10, 13, 16, nanoDigits}, len(whole)) || whole[0] == '0' {
		return time.Time{}, false
	}

	// In each of these units, the first 19 digits of the number, padded with zeros, are its nanoseconds.
	digits := whole + fraction + strings.Repeat("0", nanoDigits)
	nanoseconds, err := strconv.ParseInt(digits[:nanoDigits], 10, 64)
	return time.Unix(0, nanoseconds), err == nil && strings.Trim(digits, "0123456789") == ""
}

// parseISO reads RFC 3339 and the variants that languages and databases print.
func parseISO(text string) time.Time {
	const dateLength = len(time.DateOnly)
	text, _, _ = strings.Cut(strings.ToUpper(text), "[") // Java appends the zone's name
	if len(text) > dateLength && text[dateLength] == ' ' {
		text = text[:dateLength] + "T" + text[dateLength+1:]
	}
	for _, zone := range [...]string{"Z07:00", "Z0700", "Z07", " Z07:00", " Z0700", " Z0700 MST", " UTC", ""} {
		if at, err := time.Parse("2006-01-02T15:04:05"+zone, text); err == nil {
			return at
		}
	}
	return time.Time{}
}
