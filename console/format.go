package console

import (
	"fmt"
	"net/url"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgtype"
)

// number formats an integer of any type with thousands separators.
func number(n any) string {
	digits := strconv.FormatInt(reflect.ValueOf(n).Int(), 10)
	for i := len(digits) - 3; i > 0 && digits[i-1] != '-'; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}

// count formats n with a noun whose plural ends in s.
func count(n any, noun string) string {
	return number(n) + " " + pick(n, noun, noun+"s")
}

// pick returns the singular or the plural form for n.
func pick(n any, one, many string) string {
	if reflect.ValueOf(n).Int() == 1 {
		return one
	}
	return many
}

// uuidText formats the id under which a message is recorded.
func uuidText(id [16]byte) string { return pgtype.UUID{Bytes: id, Valid: true}.String() }

// span formats a duration with at most two units.
func span(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d < time.Second:
		return "under a second"
	case d < time.Minute:
		return count(d/time.Second, "second")
	case d < time.Hour:
		return count(d/time.Minute, "minute")
	case d < 2*day:
		return fmt.Sprintf("%d h %d min", d/time.Hour, d%time.Hour/time.Minute)
	}
	return count(d/day, "day")
}

// clock formats times in UTC for the templates. Now is the moment at which the page's data was current.
type clock struct{ Now time.Time }

// Minute formats t to the minute, with its date unless t is recent.
func (c clock) Minute(t time.Time) string { return c.format(t, "15:04") }

// Second formats t to the second, with its date unless t is recent.
func (c clock) Second(t time.Time) string { return c.format(t, "15:04:05") }

// Due formats the time of a timer, with its distance from the present.
func (c clock) Due(t time.Time) string {
	if t.After(c.Now) {
		return c.Second(t) + ", in " + span(t.Sub(c.Now))
	}
	return c.Second(t) + ", " + span(c.Now.Sub(t)) + " ago"
}

func (c clock) format(t time.Time, layout string) string {
	t = t.UTC()
	switch {
	case t.IsZero():
		return "–"
	case c.Now.Sub(t).Abs() < 12*time.Hour:
		return t.Format(layout)
	case t.Year() == c.Now.UTC().Year():
		return t.Format("2 Jan, " + layout)
	}
	return t.Format("2 Jan 2006, " + layout)
}

// maxLinked bounds a value in an address. A producer can send a key or a type of any size, but no page finds
// anything by such a long value.
const maxLinked = 2048

// link returns the relative address of a page. The arguments are pairs of
// name and value. Empty values are left out, and long ones are cut after maxLinked characters.
func link(page string, pairs ...any) string {
	var query []string
	for i := 0; i+1 < len(pairs); i += 2 {
		value := fmt.Sprint(pairs[i+1])
		if data, ok := pairs[i+1].([]byte); ok {
			value = string(data)
		}
		if value != "" {
			query = append(query, fmt.Sprint(pairs[i])+"="+url.QueryEscape(clip(maxLinked, value)))
		}
	}
	if len(query) == 0 {
		return page
	}
	return page + "?" + strings.Join(query, "&")
}
