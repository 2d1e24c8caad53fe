package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/tables/callstore"
	"github.com/semel-go/semel/internal/tables/dlqstore"
)

// errOver means that a limit is exceeded. The details are already printed.
var errOver = errors.New("over a limit")

// check is semel check. With a -max flag, it compares the backlog with those limits. Otherwise it judges all
// concerns: the problems that package health finds, such as a stopped consumer.
func check(c *invocation) runFunc {
	c.needsDatabase()
	var maxAge age
	c.flags.Var(&maxAge, "max-pending-age", "maximum `age` of an unpublished event, such as 5m; quarantined events are ignored")
	maxQuarantined := c.flags.Int64("max-quarantined", 0, "maximum number of quarantined events")
	maxDead := c.flags.Int64("max-dead", 0, "maximum number of open dead letters")
	maxUnowned := c.flags.Int64("max-unowned", 0, "maximum number of open dead letters without an owner")
	maxUnknown := c.flags.Int64("max-unknown-calls", 0, "maximum number of external calls with an unknown outcome")
	publisher := declarePublisher(c)
	asJSON := c.flags.Bool("json", false, "print JSON")
	return func(ctx context.Context) error {
		if err := checkPublisher(c, publisher); err != nil {
			return err
		}
		asked := c.givenFlags()
		hasLimit := asked["max-pending-age"] || asked["max-quarantined"] || asked["max-dead"] || asked["max-unowned"] || asked["max-unknown-calls"]
		if *maxQuarantined < 0 || *maxDead < 0 || *maxUnowned < 0 || *maxUnknown < 0 {
			return c.usage("-max-quarantined, -max-dead, -max-unowned and -max-unknown-calls must not be negative")
		}
		return c.withSchema(ctx, func(conn *pgx.Conn) error {
			if publisher.slot != "" { // Debezium publishes the events; see publisherFlags
				_, err := markPublished(ctx, c, conn, publisher)
				if errors.Is(err, outboxstore.ErrSlotBehind) {
					fmt.Fprintln(c.stderr, display.Escape(err.Error())) // go on: the unmarked events are judged by their age
				} else if err != nil {
					return err
				}
			}
			if !hasLimit {
				return checkConcerns(ctx, c, *asJSON)
			}
			var events outboxstore.KindStatus
			if asked["max-pending-age"] || asked["max-quarantined"] {
				st, err := outboxstore.New(c.schema).Status(ctx, conn)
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
					text: fmt.Sprintf("pending age %s, limit %s", output.Age(events.Oldest), output.Age(limit)),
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
				n, err := dlqstore.New(c.schema).Count(ctx, conn, l.filter)
				if err != nil {
					return err
				}
				results = append(results, compareCount(l.name, n, l.limit))
			}
			if asked["max-unknown-calls"] {
				n, err := callstore.New(c.schema).CountUnknown(ctx, conn)
				if err != nil {
					return err
				}
				results = append(results, compareCount("unknown calls", n, *maxUnknown))
			}
			return printComparisons(c.stdout, results, *asJSON)
		})
	}
}

// comparison is a value and its limit.
type comparison struct {
	Name  string  `json:"name"`
	Value float64 `json:"value"`
	Limit float64 `json:"limit"`
	Over  bool    `json:"over"`
	text  string  // the line to print without -json
}

func compareCount(name string, n, limit int64) comparison {
	return comparison{
		Name: strings.ReplaceAll(name, " ", "_"), Value: float64(n), Limit: float64(limit), Over: n > limit,
		text: fmt.Sprintf("%s %d, limit %d", name, n, limit),
	}
}

// printComparisons returns errOver if a value exceeds its limit.
func printComparisons(w io.Writer, results []comparison, asJSON bool) (over error) {
	for _, r := range results {
		verdict := "ok"
		if r.Over {
			verdict, over = "OVER", errOver
		}
		if !asJSON {
			fmt.Fprintf(w, "%-4s %s\n", verdict, r.text)
		}
	}
	if asJSON {
		if err := output.JSON(w, output.Object{"ok": over == nil, "checks": results}); err != nil {
			return err
		}
	}
	return over
}

const checkNote = `By default, the command checks for the same issues as the console and the alerts. These include
failing or stopped consumers, dead letters, blocked keys and unpublished events.

If you pass one or more -max flags, the command checks only those limits. In that case, the -json
output shows each limit along with the current value.`

// errUnjudged means that a part of the state could not be read, so a problem may be hidden. Both
// semel check and semel status return it.
var errUnjudged = errors.New("not everything could be checked: see the issues marked \"unknown\"")

// checkConcerns is semel check without limits. It prints all concerns, and returns the result of verdictOn.
func checkConcerns(ctx context.Context, c *invocation, asJSON bool) error {
	o, err := readOverview(ctx, c)
	if err != nil {
		return err
	}
	concerns := o.Concerns
	verdict := verdictOn(concerns)
	if asJSON {
		if err := output.JSON(c.stdout, output.Object{"ok": verdict == nil, "concerns": output.Objects(concerns, concernObject)}); err != nil {
			return err
		}
		return verdict
	}
	for i := range concerns {
		printConcern(c.stdout, &concerns[i])
	}
	if verdict == nil {
		fmt.Fprintln(c.stdout, headline(o, nil))
	}
	return verdict
}

// verdictOn returns the error that sets the exit code. It is errProblem if a concern needs a person, and
// otherwise errUnjudged if a concern could not be judged.
func verdictOn(concerns []health.Concern) error {
	has := func(s health.Severity) bool {
		return slices.ContainsFunc(concerns, func(c health.Concern) bool { return c.Severity == s })
	}
	switch {
	case has(health.NeedsPerson):
		return errProblem
	case has(health.Unknown):
		return errUnjudged
	}
	return nil
}

func printConcern(w io.Writer, found *health.Concern) {
	const indent = len("ACTION REQUIRED  ")
	label := map[health.Severity]string{health.NeedsPerson: "ACTION REQUIRED", health.Unknown: "unknown", health.Recovering: "can wait"}
	detail := func(name, text string) {
		output.Wrap(w, fmt.Sprintf("%*s%-7s", indent, "", name+":"), text)
	}
	output.Wrap(w, fmt.Sprintf("%-*s", indent, label[found.Severity]), found.Summary())
	// Held means that messages wait for an account's circuit breaker or rate limit. Its Since is not the start
	// of the concern, because it advances as the oldest messages are handled.
	if found.Kind == health.Held {
		detail("wait", "the longest began at "+output.Time(found.Since))
	} else if !found.Since.IsZero() {
		detail("since", output.Time(found.Since))
	}
	if !found.Count.Unknown {
		detail("size", found.Count.String()+" "+found.UnitText())
	}
	if found.Error != "" {
		detail("error", found.Error)
	}
	detail("do", found.Action())
}

// concernObject returns the JSON form of a concern. An unknown count is null.
func concernObject(c health.Concern) output.Object {
	o := output.Object{"kind": c.Kind, "severity": c.Severity, "count": nil}
	if !c.Count.Unknown {
		o["count"], o["at_least"] = c.Count.N, c.Count.AtLeast
	}
	o.PutText("unit", c.Unit)
	o.PutText("consumer", c.Consumer)
	o.PutTime("since", c.Since)
	o.PutText("summary", c.Summary())
	o.PutText("error", c.Error)
	o.PutText("do", c.Action())
	return o
}
