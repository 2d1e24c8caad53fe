package main

import (
	"errors"
	"strings"
	"time"

	"github.com/semel-go/semel/dlq"
)

// searchFlags adds the flags with which semel dlq list searches dead letters by key and by time.
func searchFlags(c *invocation, f *dlq.Filter) {
	c.flags.StringVar(&f.Key, "key", "", "filter by message `key`")
	c.flags.Func("since", "show only dead letters that last failed at or after this `time`; specify an age such as 2h, or a UTC time such as 2026-03-01 or \"2026-03-01 12:00\"", setTime(&f.Since))
	c.flags.Func("until", "show only dead letters that last failed before this `time`", setTime(&f.Until))
}

func checkSearch(c *invocation, f *dlq.Filter) error {
	switch {
	case f.Group != "" && (f.Key != "" || !f.Since.IsZero() || !f.Until.IsZero()):
		return c.usage("-group excludes -key, -since and -until: filter by -consumer, -reason and -type instead")
	case !f.Until.IsZero() && !f.Since.Before(f.Until):
		return c.usage("-since must be earlier than -until")
	}
	return nil
}

// setTime returns the setter of a flag for a time. It accepts an age, which counts back from now, or a time
// as this command or PostgreSQL prints it.
func setTime(to *time.Time) func(string) error {
	return func(text string) error {
		text = strings.TrimSpace(text)
		var ago age
		if ago.Set(text) == nil {
			*to = time.Now().Add(-time.Duration(ago))
			return nil
		}
		text = strings.Replace(strings.TrimSuffix(text, " UTC"), " ", "T", 1)
		for _, rest := range []string{"", "T15:04", "T15:04Z07:00", "T15:04:05", "T15:04:05Z07", "T15:04:05Z07:00"} {
			if t, err := time.Parse(time.DateOnly+rest, text); err == nil {
				*to = t
				return nil
			}
		}
		return errors.New("must be an age such as 2h or 7d, or a time such as 2026-03-01 or 2026-03-01T12:00:00Z")
	}
}
