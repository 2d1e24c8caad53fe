package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dlq"
)

func dlqCommands() []command {
	return []command{
		{name: "groups", synopsis: " [GROUP] [flags]", summary: "List the open dead letters by their cause, or describe one group.", do: dlqGroups},
		{name: "list", synopsis: " [flags]", summary: "List dead letters, newest first.", do: dlqList},
		{name: "show", synopsis: " ID [flags]", summary: "Show one dead letter with its message.", do: dlqShow},
		{name: "assign", synopsis: " ID... -to NAME -yes [flags]", summary: "Assign dead letters to an owner.", note: asApplication, do: dlqAssign},
		{name: "replay", synopsis: " ID... | -group GROUP | -consumer NAME -reason REASON... -yes [flags]", summary: "Queue dead letters to be handled again.", note: asApplication, exits: replayCodes(), do: dlqReplay},
		{name: "discard", synopsis: " ID... | -group GROUP | -consumer NAME -reason REASON... -yes [flags]", summary: "Close dead letters without handling them.", note: asApplication, do: dlqDiscard},
		{name: "edit", synopsis: " ID -payload FILE -yes [flags]", summary: "Replay a dead letter with a corrected payload, and keep the original.", note: asApplication, do: dlqEdit},
		{name: "jobs", synopsis: " [flags]", summary: "List the bulk replays and discards with their progress.", do: dlqJobs},
		{name: "stop", synopsis: " JOB [flags]", summary: "Stop a running job.", note: asApplication, do: dlqStop},
		{name: "resume", synopsis: " JOB -yes [flags]", summary: "Continue a job that was stopped or whose process died.", note: asApplication, exits: replayCodes(), do: dlqResume},
		{name: "purge", synopsis: " -older AGE | -redact-after AGE -yes [flags]", summary: "Delete old resolved or discarded dead letters, or their payloads.", note: asApplication, do: dlqPurge},
	}
}

func dlqList(ctx context.Context, c *invocation) error {
	c.needsDatabase()
	states := []string{string(dlq.Open), string(dlq.Replaying), string(dlq.Resolved), string(dlq.Discarded), allStates}
	f := dlq.Filter{}
	c.flags.StringVar(&f.Consumer, "consumer", "", "filter by consumer `name`")
	state := c.flags.String("state", string(dlq.Open), "filter by `state`: "+strings.Join(states, ", "))
	reason := c.reasonFlag()
	c.flags.StringVar(&f.Type, "type", "", "only messages of this `type`")
	c.flags.StringVar(&f.Owner, "owner", "", "filter by owner `name`")
	c.groupFlag(&f)
	c.flags.BoolVar(&f.Unowned, "unowned", false, "only dead letters without an owner")
	c.flags.IntVar(&f.Limit, "limit", 100, "maximum number of rows")
	c.flags.Int64Var(&f.Before, "before", 0, "only those with a smaller `id`: the next page")
	wide := c.flags.Bool("wide", false, "print all columns, in lines that may exceed 120 characters")
	asJSON := c.flags.Bool("json", false, "print JSON")
	if err := c.parseNoArguments(); err != nil {
		return err
	}
	if f.Limit < 1 || f.Before < 0 {
		return c.usage("-limit must be at least 1 and -before not negative")
	}
	if f.Unowned && f.Owner != "" {
		return c.usage("-owner and -unowned are mutually exclusive")
	}
	if !slices.Contains(states, *state) {
		return c.usage("-state %q: must be one of %s", *state, strings.Join(states, ", "))
	}
	if *state != allStates {
		f.State = dlq.State(*state)
	}
	if err := c.checkReason(ctx, *reason); err != nil {
		return err
	}
	f.Reason = dlq.Reason(*reason)

	return c.withLetters(ctx, func(conn *pgx.Conn, store dlq.Store) error {
		letters, err := store.List(ctx, conn, f)
		if err != nil {
			return err
		}
		if len(letters) == 0 && f.Consumer != "" {
			if err := c.checkConsumer(ctx, conn, store, f.Consumer); err != nil {
				return err
			}
		}
		if *asJSON {
			objects := make([]object, 0, len(letters))
			for i := range letters {
				objects = append(objects, letterObject(&letters[i]))
			}
			return writeJSON(c.stdout, objects)
		}
		total, err := store.Count(ctx, conn, f)
		if err != nil {
			return err
		}
		return c.printList(letters, total, f.Before, *wide)
	})
}

// withLetters checks the schema and then runs do.
func (c *invocation) withLetters(ctx context.Context, do func(conn *pgx.Conn, store dlq.Store) error) error {
	return c.withSchema(ctx, func(conn *pgx.Conn) error {
		return do(conn, dlq.NewStore(c.schema))
	})
}

func (c *invocation) printList(letters []dlq.Letter, total, before int64, wide bool) error {
	if len(letters) == 0 {
		fmt.Fprintln(c.stdout, "no dead letters")
		return nil
	}
	show := c.printLetters
	if wide {
		show = c.printWideLetters
	}
	if err := show(letters); err != nil {
		return err
	}
	if before == 0 && total > int64(len(letters)) {
		fmt.Fprintf(c.stdout, "\n%d of %d; continue with -before %d\n", len(letters), total, letters[len(letters)-1].ID)
	}
	return nil
}

func (c *invocation) printLetters(letters []dlq.Letter) error {
	columns := []column{{"ID", 0}, {"REASON", 3}, {"ERROR", 3}, {"CONSUMER", 1}, {"MESSAGE", 1}, {"STATE", 0}, {"OWNER", 1}, {"LAST FAILED", 0}}
	rows := make([][]string, len(letters))
	for i := range letters {
		l := &letters[i]
		rows[i] = []string{
			strconv.FormatInt(l.ID, 10), string(l.Reason), firstOf(l.Errors), consumerName(l), l.Message.ID,
			string(l.State), l.Owner, formatTime(l.LastFailedAt),
		}
	}
	return printFitted(c.stdout, columns, rows)
}

func (c *invocation) printWideLetters(letters []dlq.Letter) error {
	t := newTable(c.stdout, "ID", "CONSUMER", "REASON", "STATE", "OWNER", "COPIES", "ATTEMPTS", "LAST FAILED", "TYPE", "MESSAGE", "ERROR")
	for i := range letters {
		l := &letters[i]
		t.row(l.ID, consumerName(l), l.Reason, l.State, l.Owner, l.Count, l.Attempts, formatTime(l.LastFailedAt), l.Message.Type, l.Message.ID, firstOf(l.Errors))
	}
	return t.flush()
}

func consumerName(l *dlq.Letter) string { return nameOr(l.Consumer, l.ConsumerID) }
