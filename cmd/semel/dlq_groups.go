package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"regexp"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

// chartSpan is the age of the oldest minute in the description of a group.
const chartSpan = 6 * time.Hour

var (
	groupID     = regexp.MustCompile(`^[0-9a-f]{12}$`)
	errBadGroup = errors.New("a group is 12 hexadecimal digits, see \"semel dlq groups\"")
)

func (c *invocation) groupFlag(f *dlq.Filter) {
	c.flags.Func("group", "only the open dead letters of this `group`, see \"semel dlq groups\"", func(id string) error {
		f.Group = id
		if !groupID.MatchString(id) {
			return errBadGroup
		}
		return nil
	})
}

func dlqGroups(ctx context.Context, c *invocation) error {
	c.needsDatabase()
	f := dlq.Filter{}
	c.flags.StringVar(&f.Consumer, "consumer", "", "filter by consumer `name`")
	reason := c.reasonFlag()
	c.flags.StringVar(&f.Type, "type", "", "only messages of this `type`")
	c.flags.StringVar(&f.Owner, "owner", "", "filter by owner `name`")
	c.flags.IntVar(&f.Limit, "limit", 20, "maximum number of groups")
	asJSON := c.flags.Bool("json", false, "print JSON")
	arguments, err := c.parse()
	f.Group, f.Reason = firstOf(arguments), dlq.Reason(*reason)
	switch {
	case err != nil:
		return err
	case len(arguments) > 1 || len(arguments) == 1 && !groupID.MatchString(f.Group):
		return c.usage("%s takes at most one argument: %s", c.path, errBadGroup)
	case f.Limit < 1:
		return c.usage("-limit must be at least 1")
	}
	if err := c.checkReason(ctx, *reason); err != nil {
		return err
	}
	return c.withLetters(ctx, func(conn *pgx.Conn, store dlq.Store) error {
		if err := c.catchUp(ctx, conn, store); err != nil && !sqlstate.Is(err, sqlstate.ReadOnly, sqlstate.Forbidden) {
			return err
		}
		groups, err := store.Groups(ctx, conn, f)
		if err == nil && groups.Total == 0 && f.Consumer != "" {
			err = c.checkConsumer(ctx, conn, store, f.Consumer)
		}
		if err != nil {
			return err
		}
		if groups.Incomplete {
			fmt.Fprintln(c.stderr, "old dead letters are missing from these figures: run this command once on a server that accepts writes")
		}
		switch {
		case f.Group != "" && groups.Total == 0:
			return fmt.Errorf("no open dead letter matches group %s", f.Group)
		case f.Group != "":
			return c.describeGroup(ctx, conn, store, &groups, *asJSON)
		case *asJSON:
			objects := make([]object, len(groups.List))
			for i := range groups.List {
				objects[i] = groupObject(&groups.List[i])
			}
			return writeJSON(c.stdout, object{"groups": objects, "total_groups": groups.Total, "total_letters": groups.Letters, "incomplete": groups.Incomplete})
		}
		c.printGroups(&groups)
		return nil
	})
}

// catchUp indexes the dead letters that are older than the migration for groups.
func (c *invocation) catchUp(ctx context.Context, conn *pgx.Conn, store dlq.Store) error {
	line := newProgressLine(c.stderr)
	defer line.clear()
	return store.CatchUp(ctx, conn, func(left int64) {
		line.print(fmt.Sprintf("grouping old dead letters, once: at most %d left", left))
	})
}

// printGroups prints a paragraph for each group, because a table would cut the error.
func (c *invocation) printGroups(groups *dlq.Groups) {
	if groups.Total == 0 {
		fmt.Fprintln(c.stdout, "no dead letters")
		return
	}
	fmt.Fprintf(c.stdout, "%s in %s\n", display.Count(groups.Letters, "open dead letter"), display.Count(groups.Total, "group"))
	for i := range groups.List {
		fmt.Fprintln(c.stdout)
		c.printGroup(&groups.List[i])
	}
	if more := groups.Total - int64(len(groups.List)); more > 0 {
		fmt.Fprintf(c.stdout, "\nand %d more: raise -limit, or add a filter\n", more)
	}
	fmt.Fprint(c.stdout, "\ndetails: semel dlq groups GROUP\nafter a fix: semel dlq replay -group GROUP -try 5\n")
}

func (c *invocation) printGroup(g *dlq.Group) {
	trend := "ended"
	switch {
	case health.HasRate(g):
		trend = fmt.Sprintf("%.1f more a minute", g.PerMinute)
	case g.PerMinute > 0:
		trend = "recent"
	}
	c.printLine("%s  %s  %s  %s", g.ID, nameOr(g.Consumer, g.ConsumerID), g.Reason, g.Type)
	c.printLine("  %d open, %s to %s, %s", g.Count, formatTime(g.First), formatTime(g.Last), trend)
	c.printLine("  error   %s", g.Pattern)
	c.printLine("  sample  %d: %s", g.SampleID, firstOf(g.SampleErrors))
}

// printLine prints one line. On a screen, it cuts the line to fit.
func (c *invocation) printLine(format string, args ...any) {
	line := oneLine(strings.TrimRight(fmt.Sprintf(format, args...), " "), math.MaxInt)
	if isScreen(c.stdout) {
		line = shorten(line, screenWidth)
	}
	fmt.Fprintln(c.stdout, line)
}

func (c *invocation) describeGroup(ctx context.Context, conn *pgx.Conn, store dlq.Store, groups *dlq.Groups, asJSON bool) error {
	g := &groups.List[0]
	f, err := store.Facts(ctx, conn, g.ID)
	if err != nil {
		return err
	}
	if !asJSON {
		c.printGroup(g)
		atLeast := ""
		if f.BehindIsPartial {
			atLeast = "at least "
		}
		c.printLine("  behind  %s%s", atLeast, display.Count(f.Behind, "waiting message"))
		fmt.Fprintf(c.stdout, "\nthe newest %d have\n", f.Examined)
		c.printLine("  %d to %d attempts, %s, identical errors: %t", f.MinAttempts, f.MaxAttempts, display.Count(f.Keys, "key"), f.SameError)
		if len(f.Topics) > 0 {
			c.printLine("  %s of %s", display.Count(f.Partitions, "partition"), strings.Join(f.Topics, ", "))
		}
		return nil
	}
	deaths, err := store.Deaths(ctx, conn, groups.At.Add(-chartSpan), g.ID)
	if err != nil {
		return err
	}
	minutes := make([]object, len(deaths[g.ID]))
	for i, m := range deaths[g.ID] {
		minutes[i] = object{"at": m.At, "count": m.Count}
	}
	o := groupObject(g)
	o["minutes"], o["behind"], o["behind_is_partial"], o["incomplete"] = minutes, f.Behind, f.BehindIsPartial, groups.Incomplete
	o["newest"] = object{
		"examined": f.Examined, "topics": f.Topics, "partitions": f.Partitions, "keys": f.Keys,
		"min_attempts": f.MinAttempts, "max_attempts": f.MaxAttempts, "same_error": f.SameError,
	}
	return writeJSON(c.stdout, o)
}

func groupObject(g *dlq.Group) object {
	o := object{
		"id": g.ID, "consumer": nameOr(g.Consumer, g.ConsumerID), "reason": g.Reason, "message_type": g.Type, "pattern": g.Pattern,
		"count": g.Count, "per_minute": math.Round(10*g.PerMinute) / 10, "sample": object{"id": g.SampleID, "errors": g.SampleErrors},
	}
	o.putTime("first_failed_at", g.First)
	o.putTime("last_failed_at", g.Last)
	return o
}
