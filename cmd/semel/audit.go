package main

import (
	"context"
	"fmt"
	"io"
	"strconv"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/tables/audit"
)

// The audit is the record of decisions: the acts of operators, such as a replay or a pause.

func auditCommands() []command {
	return []command{
		{name: "list", synopsis: " [flags]", summary: "List operator actions, newest first.", declare: auditList},
		{name: "purge", synopsis: " -older AGE -yes [flags]", summary: "Delete old audit records.", note: asApplication, declare: auditPurge},
	}
}

func auditList(c *invocation) runFunc {
	c.needsDatabase()
	f := audit.Filter{}
	message := c.flags.String("message", "", "show only actions on the message with this `id`")
	c.flags.StringVar(&f.EventID, "event", "", "show only actions on the event with this `id`")
	c.flags.StringVar(&f.Consumer, "consumer", "", "show only actions on the consumer with this `name` and on its messages")
	each := c.flags.Bool("each", false, "print one row per message for actions that affected many messages, as -json does")
	c.flags.IntVar(&f.Limit, "limit", 100, "maximum number of rows")
	c.flags.Int64Var(&f.Before, "before", 0, "show only rows whose `id` is lower than this value; use it to fetch the next page")
	asJSON := c.flags.Bool("json", false, "print JSON")
	return func(ctx context.Context) error {
		switch {
		case f.Limit < 1 || f.Before < 0:
			return c.usage("-limit must be at least 1 and -before not negative")
		case *message != "" && f.EventID != "":
			return c.usage("-message and -event are mutually exclusive")
		case *message != "":
			f.MessageID = dedup.MessageID(*message)
		}
		return c.withSchema(ctx, func(conn *pgx.Conn) error {
			if f.Consumer != "" {
				if err := c.checkConsumer(ctx, conn, f.Consumer); err != nil {
					return err
				}
			}
			store := audit.NewStore(c.schema)
			if !*asJSON && !*each && *message == "" {
				series, next, err := store.ListSeries(ctx, conn, f)
				if err == nil {
					err = printDecisions(c.stdout, series)
				}
				if err == nil && next != 0 && series[len(series)-1].Count > 1 { // the last row's ID does not lead there
					fmt.Fprintf(c.stdout, "\nolder actions: add -before %d\n", next)
				}
				return err
			}
			decisions, err := store.List(ctx, conn, f)
			switch {
			case err != nil:
				return err
			case *asJSON:
				return output.JSON(c.stdout, output.Objects(decisions, func(d audit.Decision) output.Object { return decisionObject(&d) }))
			}
			return printDecisions(c.stdout, audit.Singly(decisions))
		})
	}
}

func printDecisions(w io.Writer, series []audit.Series) error {
	if len(series) == 0 {
		fmt.Fprintln(w, "no operator actions")
		return nil
	}
	t := output.NewTable(w, "ID", "TIME", "BY", "ACTION", "ON", "CONSUMER", "DETAIL")
	t.Fit(output.Shares{"BY": 1, "ON": 4, "CONSUMER": 1, "DETAIL": 1})
	for i := range series {
		d := &series[i]
		t.Row(d.ID, output.Time(d.At), d.By, d.Action, subjectOf(d), d.Consumer, d.Detail)
	}
	return t.Flush()
}

// subjectOf returns the cell ON, which names the object of the decision.
func subjectOf(d *audit.Series) string {
	switch {
	case d.Count > 1 && d.Action == audit.RunNow:
		return fmt.Sprintf("%d messages", d.Count)
	case d.Count > 1:
		return fmt.Sprintf("%d dead letters", d.Count)
	case d.JobID != 0:
		return "job " + strconv.FormatInt(d.JobID, 10)
	case d.LetterID != 0:
		return "dead letter " + strconv.FormatInt(d.LetterID, 10)
	case d.EventID != "":
		return "event " + d.EventID
	case d.Action == audit.Erase:
		return "a person's data"
	case d.Action == actions.OutboxMove:
		return "the outbox"
	case concernsLoss(&d.Decision):
		return "lost database commits"
	case d.Action == audit.Pause || d.Action == audit.Resume || d.Action == audit.Retire || d.Action == audit.Split:
		return "the consumer"
	}
	return "message " + uuidText(d.MessageID)
}

// concernsLoss reports whether d is an answer to lost commits, given with semel recover.
func concernsLoss(d *audit.Decision) bool {
	return d.Action == audit.GoBack || d.Action == audit.AcceptLoss
}

func decisionObject(d *audit.Decision) output.Object {
	o := output.Object{"id": d.ID, "action": d.Action, "db_role": d.Role}
	o.PutTime("decided_at", d.At)
	o.PutText("decided_by", d.By)
	o.PutText("event_id", d.EventID)
	o.PutText("detail", d.Detail)
	if d.MessageID != [16]byte{} { // the UUID that stands for the message's id in the tables
		o["claimed_as"] = uuidText(d.MessageID)
	}
	if d.MessageID != [16]byte{} || d.ConsumerID != 0 {
		o["consumer"] = nameOr(d.Consumer, d.ConsumerID)
	}
	if d.JobID != 0 {
		o["job_id"] = d.JobID
	}
	if d.LetterID != 0 {
		o["dead_letter_id"] = d.LetterID
	}
	return o
}

func auditPurge(c *invocation) runFunc {
	c.needsDatabase()
	p := &purge{batch: 1} // only to pass p.check: the store chooses its own batch size
	c.flags.Var((*age)(&p.older), "older", "delete audit records older than this `age`, such as 400d")
	confirmed := c.confirmFlags("cutoff age")
	return func(ctx context.Context) error {
		if err := p.check(c); err != nil {
			return err
		}
		p.yes, p.asJSON = confirmed.yes, confirmed.asJSON
		return c.withSchema(ctx, func(conn *pgx.Conn) error {
			will := fmt.Sprintf("delete the audit records that were written more than %s ago\n", output.Age(p.older))
			return p.run(c, will, func(line *output.Progress) ([]tally, error) {
				line.Begin("deleting audit records")
				deleted, err := audit.NewStore(c.schema).Purge(ctx, conn, p.older)
				return []tally{{"deleted", deleted}}, err
			})
		})
	}
}
