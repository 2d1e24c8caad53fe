package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/schema"
)

// errOver is a check that found a limit passed. It has told so.
var errOver = errors.New("over a limit")

// check compares what waits with limits. Exit code 2 says that one is passed;
// whatever keeps it from finding out, the command line too, is a 1.
func check(ctx context.Context, c *call) error {
	err := c.check(ctx)
	var usage *usageError
	if errors.As(err, &usage) {
		return errors.New(usage.Error())
	}
	return err
}

func (c *call) check(ctx context.Context) error {
	c.needsDatabase()
	var maxAge age
	c.flags.Var(&maxAge, "max-pending-age", "how long ago the oldest event may have been written that is to be published and not in quarantine: an `age` as 5m")
	maxQuarantined := c.flags.Int64("max-quarantined", 0, "how many events may be in quarantine")
	maxDead := c.flags.Int64("max-dead", 0, "how many dead letters may be open")
	maxUnowned := c.flags.Int64("max-unowned", 0, "how many dead letters may be open that nobody looks after")
	maxUnknown := c.flags.Int64("max-unknown-calls", 0, "how many calls to the outside there may be of which nobody can tell whether they were done")
	asJSON := c.flags.Bool("json", false, "print JSON")
	if err := c.parseNoArguments(); err != nil {
		return err
	}
	asked := map[string]bool{}
	c.flags.Visit(func(f *flag.Flag) { asked[f.Name] = true })
	if !asked["max-pending-age"] && !asked["max-quarantined"] && !asked["max-dead"] && !asked["max-unowned"] && !asked["max-unknown-calls"] {
		return c.usage("say what to check: -max-pending-age, -max-quarantined, -max-dead, -max-unowned, -max-unknown-calls")
	}
	if *maxQuarantined < 0 || *maxDead < 0 || *maxUnowned < 0 || *maxUnknown < 0 {
		return c.usage("-max-quarantined, -max-dead, -max-unowned and -max-unknown-calls must not be negative")
	}
	return c.withDatabase(ctx, func(conn *pgx.Conn) error {
		if err := schema.Check(ctx, conn, c.schema); err != nil {
			return err
		}
		var events outbox.KindStatus
		if asked["max-pending-age"] || asked["max-quarantined"] {
			st, err := outbox.NewStore(c.schema).Status(ctx, conn)
			if err != nil {
				return err
			}
			events = st.Total()
		}
		var results []comparison
		if asked["max-pending-age"] {
			limit := time.Duration(maxAge)
			results = append(results, comparison{
				Name: "pending_age_seconds", Value: events.Oldest.Seconds(), Limit: limit.Seconds(), Over: events.Oldest > limit,
				text: fmt.Sprintf("pending age %s, limit %s", ageText(events.Oldest), ageText(limit)),
			})
		}
		if asked["max-quarantined"] {
			results = append(results, compareCount("quarantined", events.Quarantined, *maxQuarantined))
		}
		letters := []struct {
			name, flag string
			limit      int64
			filter     dlq.Filter
		}{
			{"dead", "max-dead", *maxDead, dlq.Filter{State: dlq.Open}},
			{"unowned", "max-unowned", *maxUnowned, dlq.Filter{State: dlq.Open, Unowned: true}},
		}
		for _, l := range letters {
			if !asked[l.flag] {
				continue
			}
			n, err := dlq.NewStore(c.schema).Count(ctx, conn, l.filter)
			if err != nil {
				return err
			}
			results = append(results, compareCount(l.name, n, l.limit))
		}
		if asked["max-unknown-calls"] {
			n, err := calls.NewStore(c.schema).CountUnknown(ctx, conn)
			if err != nil {
				return err
			}
			results = append(results, compareCount("unknown calls", n, *maxUnknown))
		}
		return c.printComparisons(results, *asJSON)
	})
}

// comparison is a value and its limit.
type comparison struct {
	Name  string  `json:"name"`
	Value float64 `json:"value"`
	Limit float64 `json:"limit"`
	Over  bool    `json:"over"`
	text  string
}

func compareCount(name string, n, limit int64) comparison {
	return comparison{
		Name: strings.ReplaceAll(name, " ", "_"), Value: float64(n), Limit: float64(limit), Over: n > limit,
		text: fmt.Sprintf("%s %d, limit %d", name, n, limit),
	}
}

// printComparisons returns errOver if a value exceeds its limit.
func (c *call) printComparisons(results []comparison, asJSON bool) (over error) {
	for _, r := range results {
		verdict := "ok"
		if r.Over {
			verdict, over = "OVER", errOver
		}
		if !asJSON {
			fmt.Fprintf(c.stdout, "%-4s %s\n", verdict, r.text)
		}
	}
	if asJSON {
		if err := writeJSON(c.stdout, object{"ok": over == nil, "checks": results}); err != nil {
			return err
		}
	}
	return over
}
