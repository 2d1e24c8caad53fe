package main

import (
	"errors"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/control"
)

// searchFlags adds the flags with which semel dlq list searches dead letters by key and by time.
func searchFlags(c *invocation) *control.LetterSearch {
	var search control.LetterSearch
	c.flags.StringVar(&search.Key, "key", "", "only messages of this `key`")
	c.flags.Func("since", "only those that last failed at this `time` or later: an age such as 2h, or in UTC as 2026-03-01 or \"2026-03-01 12:00\"", setTime(&search.Since))
	c.flags.Func("until", "only those that last failed before this `time`", setTime(&search.Until))
	return &search
}

func checkSearch(c *invocation, search *control.LetterSearch, group string) error {
	switch {
	case group != "" && *search != control.LetterSearch{}:
		return c.usage("-group excludes -key, -since and -until: filter by -consumer, -reason and -type instead")
	case !search.Until.IsZero() && !search.Since.Before(search.Until):
		return c.usage("-since must be earlier than -until")
	}
	return nil
}

// withSearch returns a connection on which a [dlq.Store] finds only the letters of the search. The public
// [dlq.Filter] has no fields for the search, so the store asks the connection for it.
func withSearch(conn *pgx.Conn, search control.LetterSearch) dlq.Querier {
	if search == (control.LetterSearch{}) {
		return conn
	}
	return searchingConn{conn, search}
}

type searchingConn struct {
	*pgx.Conn
	search control.LetterSearch
}

var _ control.LetterSearcher = searchingConn{}

func (c searchingConn) LetterSearch() control.LetterSearch { return c.search }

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
