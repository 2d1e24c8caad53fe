package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/tables/dlqstore"
)

// A group is the open dead letters with one consumer, reason, type and error pattern.

const dlqGroupsNote = `An error group consists of the open dead letters that have the same consumer, reason, message type
and error pattern. The output sometimes refers to an error group as a "cause".

The list shows one of these trends for each group:

  - A growth rate, if the group is growing by more than one dead letter per minute and has grown
    within the last minute.
  - "recent", if no rate is shown but the group has had a failure within the last five minutes.
  - "quiet", in all other cases.`

// chartSpan is the period for which "semel dlq groups GROUP -json" counts the group's letters by minute.
const chartSpan = 6 * time.Hour

// recentFor is how long after its last failure a group is called recent.
const recentFor = 5 * time.Minute

var (
	groupID     = regexp.MustCompile(`^[0-9a-f]{12}$`)
	errBadGroup = errors.New("a group is 12 lowercase hexadecimal digits, see \"semel dlq groups\"")
)

func groupFlag(c *invocation, f *dlq.Filter) {
	c.flags.Func("group", "select only the open dead letters in this error `group`; see \"semel dlq groups\"", func(id string) error {
		f.Group = id
		if !groupID.MatchString(id) {
			return errBadGroup
		}
		return nil
	})
}

func dlqGroups(c *invocation) runFunc {
	c.needsDatabase()
	c.takesArguments()
	f := dlq.Filter{}
	c.flags.StringVar(&f.Consumer, "consumer", "", "filter by consumer `name`")
	reason := reasonFlag(c)
	c.flags.StringVar(&f.Type, "type", "", "filter by message `type`")
	c.flags.StringVar(&f.Owner, "owner", "", "filter by owner `name`")
	c.flags.IntVar(&f.Limit, "limit", 20, "maximum number of groups")
	asJSON := c.flags.Bool("json", false, "print JSON")
	return func(ctx context.Context) error {
		f.Group, f.Reason = firstOf(c.args), dlq.Reason(*reason)
		switch {
		case len(c.args) > 1:
			return c.usage("%s takes at most one group", c.path)
		case len(c.args) == 1 && !groupID.MatchString(f.Group):
			return c.usage("%.80q is not a group: leave out the argument to list the groups", f.Group)
		case f.Limit < 1:
			return c.usage("-limit must be at least 1")
		}
		if err := checkReason(ctx, c, *reason); err != nil {
			return err
		}
		return withLetters(ctx, c, func(conn *pgx.Conn, store dlqstore.Store) error {
			// Without the right to write, go on: groups.Incomplete causes a warning below.
			if err := catchUpGroups(ctx, c.stderr, conn, store); err != nil && !sqlstate.Is(err, sqlstate.ReadOnly, sqlstate.Forbidden) {
				return err
			}
			groups, err := store.Groups(ctx, conn, f)
			if err == nil && groups.Total == 0 && f.Consumer != "" {
				err = c.checkConsumer(ctx, conn, f.Consumer)
			}
			if err != nil {
				return err
			}
			if groups.Incomplete {
				fmt.Fprintln(c.stderr, "old dead letters are missing from these counts: run this command once on a server that accepts writes")
			}
			switch {
			case f.Group != "" && groups.Total == 0:
				return fmt.Errorf("no open dead letter matches group %s", f.Group)
			case f.Group != "":
				return describeGroup(ctx, c.stdout, conn, store, &groups, *asJSON)
			case *asJSON:
				objects := make([]output.Object, len(groups.List))
				for i := range groups.List {
					objects[i] = groupObject(&groups.List[i])
				}
				return output.JSON(c.stdout, output.Object{"groups": objects, "total_groups": groups.Total, "total_letters": groups.Letters, "incomplete": groups.Incomplete})
			}
			printGroups(c.stdout, &groups)
			return nil
		})
	}
}

// catchUpGroups assigns old dead letters to their groups. Those are the letters that were written before the
// schema had groups. Until this has run once, the groups miss them.
func catchUpGroups(ctx context.Context, stderr io.Writer, conn *pgx.Conn, store dlqstore.Store) error {
	line := output.NewProgress(stderr)
	defer line.Clear()
	return store.CatchUp(ctx, conn, func(left int64) {
		line.Print(fmt.Sprintf("grouping old dead letters (needed only once): at most %d left", left))
	})
}

// printGroups prints a paragraph for each group, because a table would cut the error.
func printGroups(w io.Writer, groups *dlqstore.Groups) {
	if groups.Total == 0 {
		fmt.Fprintln(w, "no dead letters")
		return
	}
	fmt.Fprintf(w, "%s in %s\n", display.Count(groups.Letters, "open dead letter"), display.Count(groups.Total, "group"))
	for i := range groups.List {
		fmt.Fprintln(w)
		printGroup(w, &groups.List[i], groups.At)
	}
	if more := groups.Total - int64(len(groups.List)); more > 0 {
		fmt.Fprintf(w, "\nand %d more: raise -limit, or add a filter\n", more)
	}
	fmt.Fprint(w, "\ndetails: semel dlq groups GROUP\n")
	if slices.ContainsFunc(groups.List, func(g dlqstore.Group) bool { return g.Reason != dlq.CallUnknown && !actions.MayRepeat(g.Reason) }) {
		fmt.Fprint(w, "after a fix: semel dlq replay -group GROUP -try 5\n")
	}
}

// trendOf returns the rate at which a group grows. If that rate is too low to show, it says whether one of
// the group's letters has failed recently.
func trendOf(g *dlqstore.Group, now time.Time) string {
	switch {
	case health.HasRate(g):
		return fmt.Sprintf("+%.1f/min", g.PerMinute)
	case now.Sub(g.Last) < recentFor:
		return "recent"
	}
	return "quiet"
}

func printGroup(w io.Writer, g *dlqstore.Group, now time.Time) {
	output.Line(w, "%s  %s  %s  %s", g.ID, nameOr(g.Consumer, g.ConsumerID), g.Reason, g.Type)
	output.Line(w, "  %d open, %s to %s, %s", g.Count, output.Time(g.First), output.Time(g.Last), trendOf(g, now))
	output.Line(w, "  error   %s", g.Pattern)
	output.Line(w, "  sample  %d: %s", g.SampleID, firstOf(g.SampleErrors))
	if g.Reason == dlq.CallUnknown { // a replay fails again until the calls are resolved
		output.Line(w, "  first   ask the provider, and use semel calls resolve -group %s with -done, -not-done or -retry", g.ID)
		output.Line(w, "  then    semel dlq replay -group %s -try 5", g.ID)
	}
}

// describeGroup prints the details of the one group in groups: the number of messages that wait behind its
// letters, and the properties that its newest letters share.
func describeGroup(ctx context.Context, w io.Writer, conn *pgx.Conn, store dlqstore.Store, groups *dlqstore.Groups, asJSON bool) error {
	g := &groups.List[0]
	f, err := store.Facts(ctx, conn, g.ID)
	if err != nil {
		return err
	}
	if !asJSON {
		printGroup(w, g, groups.At)
		atLeast := ""
		if f.BehindIsPartial {
			atLeast = "at least "
		}
		output.Line(w, "  behind  %s%s", atLeast, display.Count(f.Behind, "waiting message"))
		fmt.Fprintf(w, "\nthe newest %d have\n", f.Examined)
		output.Line(w, "  %d to %d attempts, %s, identical errors: %t", f.MinAttempts, f.MaxAttempts, display.Count(f.Keys, "key"), f.SameError)
		if f.Partitions > 0 {
			output.Line(w, "  %s of %s", display.Count(f.Partitions, "partition"), strings.Join(f.Topics, ", "))
		} else if len(f.Topics) > 0 {
			output.Line(w, "  come from %s", strings.Join(f.Topics, ", "))
		}
		return nil
	}
	deaths, err := store.Deaths(ctx, conn, groups.At.Add(-chartSpan), g.ID)
	if err != nil {
		return err
	}
	minutes := make([]output.Object, len(deaths[g.ID]))
	for i, m := range deaths[g.ID] {
		minutes[i] = output.Object{"at": m.At, "count": m.Count}
	}
	o := groupObject(g)
	o["minutes"], o["behind"], o["behind_is_partial"], o["incomplete"] = minutes, f.Behind, f.BehindIsPartial, groups.Incomplete
	o["newest"] = output.Object{
		"examined": f.Examined, "topics": f.Topics, "partitions": f.Partitions, "keys": f.Keys,
		"min_attempts": f.MinAttempts, "max_attempts": f.MaxAttempts, "same_error": f.SameError,
	}
	return output.JSON(w, o)
}

func groupObject(g *dlqstore.Group) output.Object {
	o := output.Object{
		"id": g.ID, "consumer": nameOr(g.Consumer, g.ConsumerID), "reason": g.Reason, "message_type": g.Type, "pattern": g.Pattern,
		"count": g.Count, "per_minute": math.Round(10*g.PerMinute) / 10, "sample": output.Object{"id": g.SampleID, "errors": g.SampleErrors},
	}
	o.PutTime("first_failed_at", g.First)
	o.PutTime("last_failed_at", g.Last)
	return o
}
