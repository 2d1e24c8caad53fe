package doctor

import (
	"fmt"
	"strings"
	"time"
)

const day = 24 * time.Hour

// Span formats d for a finding, as in "36h" or "7d1h30m". It does not round, because a small difference
// between two durations may be the cause of the finding. A negative d means forever.
func Span(d time.Duration) string {
	if d < 0 {
		return "an unlimited time"
	}
	days, rest := d/day, d%day
	if days < 2 {
		days, rest = 0, d
	}
	text := ""
	if days > 0 {
		text = fmt.Sprintf("%dd", days)
	}
	if rest == 0 && days > 0 {
		return text
	}
	short := rest.String()
	if strings.HasSuffix(short, "m0s") {
		short = strings.TrimSuffix(short, "0s")
	}
	if strings.HasSuffix(short, "h0m") {
		short = strings.TrimSuffix(short, "0m")
	}
	return text + short
}
