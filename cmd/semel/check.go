package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/outbox"
)

// errOver means that a limit is exceeded. The details are already printed.
var errOver = errors.New("over a limit")

// check judges all concerns, or compares the backlog with limits. Exit code 2 means that a concern
// needs a person, or that a limit is exceeded. Every other error, including a usage error, gives exit code 1.
func check(ctx context.Context, c *invocation) error {
	err := c.check(ctx)
	var usage *usageError
	if errors.As(err, &usage) {
		return errors.New(usage.Error())
	}
	return err
}

func (c *invocation) check(ctx context.Context) error {
	c.needsDatabase()
	var maxAge age
	c.flags.Var(&maxAge, "max-pending-age", "maximum `age` of an unpublished event that is not quarantined, such as 5m")
	maxQuarantined := c.flags.Int64("max-quarantined", 0, "maximum number of quarantined events")
	maxDead := c.flags.Int64("max-dead", 0, "maximum number of open dead letters")
	maxUnowned := c.flags.Int64("max-unowned", 0, "maximum number of open dead letters without an owner")
	maxUnknown := c.flags.Int64("max-unknown-calls", 0, "maximum number of external calls with an unknown outcome")
	publisher := c.publisherFlags()
	asJSON := c.flags.Bool("json", false, "print JSON")
	if err := c.parseNoArguments(); err != nil {
		return err
	}
	if err := c.checkPublisher(publisher); err != nil {
		return err
	}
	asked := c.givenFlags()
	hasLimit := asked["max-pending-age"] || asked["max-quarantined"] || asked["max-dead"] || asked["max-unowned"] || asked["max-unknown-calls"]
	if *maxQuarantined < 0 || *maxDead < 0 || *maxUnowned < 0 || *maxUnknown < 0 {
		return c.usage("-max-quarantined, -max-dead, -max-unowned and -max-unknown-calls must not be negative")
	}
	return c.withSchema(ctx, func(conn *pgx.Conn) error {
		if publisher.slot != "" {
			_, err := c.markPublished(ctx, conn, publisher)
			if errors.Is(err, outbox.ErrSlotBehind) {
				fmt.Fprintln(c.stderr, printable(err.Error())) // the age of the unmarked events decides
			} else if err != nil {
				return err
			}
		}
		if !hasLimit {
			return c.checkConcerns(ctx, *asJSON)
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
func (c *invocation) printComparisons(results []comparison, asJSON bool) (over error) {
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
