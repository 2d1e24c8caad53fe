package httpbreaker

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRetryAfter_Parse(t *testing.T) {
	t.Parallel()

	now := time.Date(2026, 11, 30, 12, 0, 0, 0, time.UTC)
	tests := []struct {
		name, text, date string
		want             time.Duration
		not              bool
	}{
		{name: "Seconds", text: "120", want: 2 * time.Minute},
		{name: "Zero", text: "0"},
		{name: "Spaces", text: " 7 ", want: 7 * time.Second},
		{name: "Bounded", text: "86401", want: 24 * time.Hour},
		{name: "Overflow", text: "99999999999999999999999999", want: 24 * time.Hour},
		{name: "LeadingZeros", text: "0000000000000000000000000000007", want: 7 * time.Second},
		{name: "Date", text: "Mon, 30 Nov 2026 12:01:00 GMT", want: time.Minute},
		{name: "DateByServerClock", text: "Mon, 30 Nov 2026 13:01:00 GMT", date: "Mon, 30 Nov 2026 13:00:00 GMT", want: time.Minute},
		{name: "PastDate", text: "Sun, 29 Nov 2026 12:00:00 GMT"},
		{name: "FarDate", text: "Mon, 30 Nov 2099 12:00:00 GMT", want: 24 * time.Hour},
		{name: "UnixTime", text: "1796040003", want: 3 * time.Second},
		{name: "UnixMilliseconds", text: "1796040003500", want: 3500 * time.Millisecond},
		{name: "UnixTimeByServerClock", text: "1796043603", date: "Mon, 30 Nov 2026 13:00:00 GMT", want: 3 * time.Second},
		{name: "PastUnixTime", text: "1796039000"},
		{name: "None", not: true},
		{name: "Negative", text: "-1", not: true},
		{name: "Fraction", text: "1.5", want: 1500 * time.Millisecond},
		{name: "WholeFraction", text: "2.0", want: 2 * time.Second},
		{name: "HugeFraction", text: "99999999999999999999999999.5", want: 24 * time.Hour},
		{name: "JoinedLines", text: "3, 3", want: 3 * time.Second},
		{name: "DateWithOffset", text: "Mon, 30 Nov 2026 13:01:00 +0100", want: time.Minute},
		{name: "DateInUTC", text: "Mon, 30 Nov 2026 12:01:00 UTC", want: time.Minute},
		{name: "RFC3339", text: "2026-11-30T12:01:00Z", want: time.Minute},
		{name: "NotANumber", text: "NaN", not: true},
		{name: "Words", text: "soon", not: true},
		{name: "OtherDigits", text: "١٢", not: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			header := http.Header{}
			header.Set("Retry-After", tt.text)
			header.Set("Date", tt.date)
			delay, ok := retryAfter(header, now)
			require.Equal(t, !tt.not, ok)
			require.Equal(t, tt.want, delay)
		})
	}
}

func FuzzRetryAfter(f *testing.F) {
	for _, seed := range []string{"", "0", "120", "-1", "1796040003", `"day";r=0;t=3`, "99999999999999999999", "Mon, 30 Nov 2026 12:01:00 GMT", "Monday, 30-Nov-26 12:01:00 GMT", "Mon Nov 30 12:01:00 2026"} {
		f.Add(seed, "Mon, 30 Nov 2026 12:00:00 GMT")
	}
	f.Fuzz(func(t *testing.T, text, date string) {
		header := http.Header{"Retry-After": {text}, "Ratelimit": {text}, "Date": {date}}
		s := signalOf(&http.Response{StatusCode: http.StatusTooManyRequests, Header: header})
		delay, ok := s.delay, s.asked
		if delay < 0 || delay > longestDelay || !ok && delay != 0 {
			t.Fatalf("%q from %q: %s, %t", text, date, delay, ok)
		}
	})
}
