package producers

import "time"

// This file reads the times that producers write. It recognises timestamps
// that a producer left at zero or wrote in the wrong unit.

// A unit that is too coarse puts today into 1970. A unit that is too fine puts
// today beyond the year 50,000.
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
