package main

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/operator/retrying"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// In this file, a group is the stored messages that wait for a retry and agree in consumer, type and the cause
// of their last failure. [retrying.Store.Survey] finds the groups, and its result is a survey.

// partialSurvey is the note for a survey that has not examined all messages, and so may miss groups.
const partialSurvey = "only the messages that are due first were examined: -search finds rare causes"

func searchFlag(c *invocation, f *retrying.Filter) {
	c.flags.Func("search", "select only messages with an error that contains this `text` (case-insensitive)", func(text string) error {
		f.Search = text
		return retrying.CheckSearch(text)
	})
}

func inboxGroups(c *invocation) runFunc {
	c.needsDatabase()
	var f retrying.Filter
	c.flags.StringVar(&f.Consumer, "consumer", "", "filter by consumer `name`")
	searchFlag(c, &f)
	limit := c.flags.Int("limit", 20, "maximum number of groups")
	asJSON := c.flags.Bool("json", false, "print JSON")
	return func(ctx context.Context) error {
		if *limit < 1 {
			return c.usage("-limit must be at least 1")
		}
		return withInbox(ctx, c, f.Consumer, func(conn *pgx.Conn, _ inboxstore.Store) error {
			survey, err := retrying.NewStore(c.schema).Survey(ctx, conn, f)
			if err != nil {
				return err
			}
			shown := survey.Groups[:min(len(survey.Groups), *limit)]
			if *asJSON {
				return output.JSON(c.stdout, output.Object{"groups": output.Objects(shown, waitingObject), "total_groups": len(survey.Groups), "at_least": survey.Partial})
			}
			if len(shown) == 0 {
				fmt.Fprintln(c.stdout, "no matching messages are waiting for a retry")
			}
			for i := range shown {
				printWaitingGroup(c.stdout, &shown[i])
				fmt.Fprintln(c.stdout)
			}
			if more := len(survey.Groups) - len(shown); more > 0 {
				fmt.Fprintf(c.stdout, "and %d more: raise -limit, or add a filter\n", more)
			}
			if survey.Partial {
				fmt.Fprintln(c.stdout, partialSurvey)
			}
			if len(shown) > 0 {
				fmt.Fprintln(c.stdout, "after a fix: semel inbox run-now -group GROUP, with the same filter")
				fmt.Fprintln(c.stdout, "if the messages must not run: semel inbox remove -group GROUP, with the same filter")
			}
			return nil
		})
	}
}

func printWaitingGroup(w io.Writer, g *retrying.Group) {
	atLeast := ""
	if g.Partial {
		atLeast = "at least "
	}
	output.Line(w, "%s  %s  %s", g.ID, nameOr(g.Consumer, g.ConsumerID), g.Type)
	output.Line(w, "  %s%s, %d delayed, since %s", atLeast, display.Count(g.Count, "message"), g.Delayed, output.Time(g.Oldest))
	output.Line(w, "  error  %s", cmp.Or(g.Pattern, "none: the messages were postponed"))
	if !g.Next.IsZero() {
		output.Line(w, "  next   %s", output.Time(g.Next))
	}
}

func waitingObject(g retrying.Group) output.Object {
	o := output.Object{
		"id": g.ID, "consumer": nameOr(g.Consumer, g.ConsumerID), "message_type": g.Type, "pattern": g.Pattern,
		"count": g.Count, "delayed": g.Delayed, "at_least": g.Partial,
	}
	o.PutTime("first_failed_at", g.Oldest)
	o.PutTime("next_due", g.Next)
	return o
}

// runGroupNow is semel inbox run-now -group. It previews a group and, with -yes, makes its delayed messages
// ready.
func runGroupNow(ctx context.Context, c *invocation, conn *pgx.Conn, f retrying.Filter, id, by string, confirmed *confirmation) error {
	store := retrying.NewStore(c.schema)
	survey, err := store.Survey(ctx, conn, f)
	if err != nil {
		return err
	}
	g := survey.Group(id)
	switch {
	case g == nil && survey.Partial:
		return fmt.Errorf("group %s was not found: %s", id, partialSurvey)
	case g == nil:
		return fmt.Errorf("no waiting message matches group %s: see \"semel inbox groups\"", id)
	case !confirmed.asJSON:
		fmt.Fprintf(c.stdout, "%s make ready all delayed messages of:\n", willOrWould(confirmed.yes))
		printWaitingGroup(c.stdout, g)
	case !confirmed.yes:
		return cmp.Or(output.JSON(c.stdout, waitingObject(*g)), errNotConfirmed)
	}
	printCaution(c, confirmed, actions.BeforeRunGroup())
	if !confirmed.yes {
		return errNotConfirmed
	}
	line := output.NewProgress(c.stderr)
	selection := retrying.Selection{ConsumerID: g.ConsumerID, Group: g.ID, Search: f.Search, At: survey.At}
	result, err := store.RunNow(ctx, conn, selection, by, func(r retrying.Result) { line.Print(fmt.Sprintf("%d made ready", r.Ready)) })
	line.Clear()
	if err == nil && result.Busy > 0 {
		err = fmt.Errorf("%s stayed unchanged, because of another transaction: run this command again", display.Count(result.Busy, "message"))
	}
	if confirmed.asJSON {
		return cmp.Or(output.JSON(c.stdout, output.Object{"group": g.ID, "changed": result.Ready, "busy": result.Busy}), err)
	}
	fmt.Fprintf(c.stdout, "\n%d made ready\n", result.Ready)
	return err
}
