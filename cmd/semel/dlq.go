package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/input"
	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/tables/dlqstore"
)

// A dead letter, or "letter", is a message that could not be handled. It is stored with its reason, and stays
// open until an operator replays or discards it. This file lists and shows letters; [decideLetters] changes them.

const dlqListNote = `The list is sorted by ID, so a dead letter does not move to the top when a replay fails.`

const dlqJobNote = `JOB is the number of the bulk operation, as shown by "semel dlq jobs".

`

const dlqShowNote = `The output includes these fields:

  attempts     The total number of failed attempts, including attempts during replays. If the
               message is parked (blocking later messages with the same key), "semel inbox list"
               undercounts its attempts.
  deliveries   The number of times the message was delivered. Deliveries are counted only if the
               dead letter's reason is mismatch or bad_id.
  dedup id     The UUID that represents the message id in Semel's tables.
  errors       The error from the last attempt, followed by the errors it wraps.`

func dlqCommands() []command {
	return []command{
		{name: "groups", synopsis: " [GROUP] [flags]", summary: "List open dead letters by error group, or show the details of one group.", note: dlqGroupsNote, declare: dlqGroups},
		{name: "list", synopsis: " [flags]", summary: "List dead letters, newest first.", note: dlqListNote, declare: dlqList},
		{name: "show", synopsis: " ID [flags]", summary: "Show a dead letter and its message.", note: dlqShowNote, declare: dlqShow},
		{name: "assign", synopsis: " ID... -to NAME -yes [flags]", summary: "Assign dead letters to an owner.", note: asApplication, declare: dlqAssign},
		{name: "replay", synopsis: " ID... | -group GROUP | -consumer NAME -reason REASON... -yes [flags]", summary: "Queue dead letters to be handled again.", note: asApplication, exits: replayCodes(), declare: dlqReplay},
		{name: "discard", synopsis: " ID... | -group GROUP | -consumer NAME -reason REASON... -yes [flags]", summary: "Close dead letters without handling them.", note: aboutDrain + asApplication, declare: dlqDiscard},
		{name: "edit", synopsis: " ID -payload FILE -yes [flags]", summary: "Replay a dead letter with a corrected payload, and keep the original.", note: dlqEditNote + asApplication, declare: dlqEdit},
		{name: "jobs", synopsis: " [flags]", summary: "List bulk operations, such as bulk replays, and their progress.", declare: dlqJobs},
		{name: "stop", synopsis: " JOB [flags]", summary: "Stop a running bulk operation.", note: dlqJobNote + asApplication, declare: dlqStop},
		{name: "resume", synopsis: " JOB -yes [flags]", summary: "Resume a bulk operation that was stopped or whose process died.", note: dlqJobNote + asApplication, exits: replayCodes(), declare: dlqResume},
		{name: "purge", synopsis: " -older AGE | -redact-after AGE -yes [flags]", summary: "Delete old resolved or discarded dead letters, or their payloads.", note: dlqPurgeNote + asApplication, declare: dlqPurge},
	}
}

func dlqList(c *invocation) runFunc {
	c.needsDatabase()
	states := []string{string(dlq.Open), string(dlq.Replaying), string(dlq.Resolved), string(dlq.Discarded), allStates}
	f := dlq.Filter{}
	c.flags.StringVar(&f.Consumer, "consumer", "", "filter by consumer `name`")
	state := c.flags.String("state", string(dlq.Open), "filter by `state`: "+strings.Join(states, ", "))
	c.offer("state", states...)
	reason := reasonFlag(c)
	c.flags.StringVar(&f.Type, "type", "", "filter by message `type`")
	c.flags.StringVar(&f.Owner, "owner", "", "filter by owner `name`")
	groupFlag(c, &f)
	searchFlags(c, &f)
	c.flags.BoolVar(&f.Unowned, "unowned", false, "show only dead letters that have no owner")
	job := c.flags.Int64("job", 0, "show the dead letters discarded or removed by the bulk operation with this `number`; cannot be combined with other filters")
	c.flags.IntVar(&f.Limit, "limit", 100, "maximum number of rows")
	c.flags.Int64Var(&f.Before, "before", 0, "show only rows whose `id` is lower than this value; use it to fetch the next page")
	wide := c.flags.Bool("wide", false, "print all columns, even if the lines are wider than the terminal")
	asJSON := c.flags.Bool("json", false, "print JSON")
	return func(ctx context.Context) error {
		if f.Limit < 1 || f.Before < 0 {
			return c.usage("-limit must be at least 1 and -before not negative")
		}
		if f.Unowned && f.Owner != "" {
			return c.usage("-owner and -unowned are mutually exclusive")
		}
		if err := checkSearch(c, &f); err != nil {
			return err
		}
		if !slices.Contains(states, *state) {
			return c.usage("-state %q: must be one of %s", *state, strings.Join(states, ", "))
		}
		if *state != allStates {
			f.State = dlq.State(*state)
		}
		if err := checkReason(ctx, c, *reason); err != nil {
			return err
		}
		f.Reason = dlq.Reason(*reason)
		if *job != 0 && f != (dlq.Filter{State: dlq.Open, Limit: f.Limit, Before: f.Before}) {
			return c.usage("-job excludes the other filters")
		}

		return withLetters(ctx, c, func(conn *pgx.Conn, store dlqstore.Store) error {
			if *job != 0 {
				return listDiscarded(ctx, c, conn, *job, f, letterColumns{wide: *wide, key: true}, *asJSON)
			}
			letters, err := store.List(ctx, conn, f)
			if err != nil {
				return err
			}
			if len(letters) == 0 && f.Consumer != "" {
				if err := c.checkConsumer(ctx, conn, f.Consumer); err != nil {
					return err
				}
			}
			if *asJSON {
				objects := make([]output.Object, 0, len(letters))
				for i := range letters {
					objects = append(objects, letterObject(&letters[i]))
				}
				return output.JSON(c.stdout, objects)
			}
			total, err := store.Count(ctx, conn, f)
			if err != nil {
				return err
			}
			fillRecordedIDs(ctx, conn, c.schema, letters...)
			return printLetterList(c.stdout, letters, total, f.Before, letterColumns{wide: *wide, key: true})
		})
	}
}

// withLetters checks the schema and then runs do.
func withLetters(ctx context.Context, c *invocation, do func(conn *pgx.Conn, store dlqstore.Store) error) error {
	return c.withSchema(ctx, func(conn *pgx.Conn) error {
		return do(conn, dlqstore.New(c.schema))
	})
}

// printLetterList prints one page. total counts all matching letters, and before is 0 on the first page.
func printLetterList(w io.Writer, letters []dlq.Letter, total, before int64, columns letterColumns) error {
	if len(letters) == 0 {
		fmt.Fprintln(w, "no dead letters")
		return nil
	}
	if err := columns.print(w, letters); err != nil {
		return err
	}
	if before == 0 && total > int64(len(letters)) {
		fmt.Fprintf(w, "\n%d of %d; continue with -before %d\n", len(letters), total, letters[len(letters)-1].ID)
	}
	return nil
}

// printLetters prints the table of a preview.
func printLetters(w io.Writer, letters []dlq.Letter) error { return letterColumns{}.print(w, letters) }

// letterColumns chooses the columns of a table of dead letters.
type letterColumns struct{ wide, key bool }

func (c letterColumns) print(w io.Writer, letters []dlq.Letter) error {
	t := output.NewTable(w, c.titles()...)
	if !c.wide {
		// MESSAGE has the largest share, because semel show needs the whole id.
		t.Fit(output.Shares{"REASON": 3, "ERROR": 3, "CONSUMER": 1, "MESSAGE": 8, "OWNER": 1, "KEY": 1})
	}
	for i := range letters {
		t.Row(c.cells(&letters[i])...)
	}
	return t.Flush()
}

func (c letterColumns) titles() []string {
	titles := []string{"ID", "REASON", "ERROR", "CONSUMER", "MESSAGE", "STATE", "OWNER", "LAST FAILED"}
	if c.wide {
		titles = []string{"ID", "CONSUMER", "REASON", "STATE", "OWNER", "DELIVERIES", "ATTEMPTS", "LAST FAILED", "TYPE", "MESSAGE", "ERROR"}
	}
	if c.key {
		titles = append(titles, "KEY")
	}
	return titles
}

func (c letterColumns) cells(l *dlq.Letter) []any {
	cells := []any{l.ID, l.Reason, firstOf(l.Errors), consumerName(l), l.Message.ID, l.State, l.Owner, output.Time(l.LastFailedAt)}
	if c.wide {
		cells = []any{l.ID, consumerName(l), l.Reason, l.State, l.Owner, l.Count, l.Attempts, output.Time(l.LastFailedAt), l.Message.Type, l.Message.ID, firstOf(l.Errors)}
	}
	if c.key {
		cells = append(cells, string(l.Message.Key))
	}
	return cells
}

func consumerName(l *dlq.Letter) string { return nameOr(l.Consumer, l.ConsumerID) }

func reasons() []string {
	return []string{
		string(dlq.BadID), string(dlq.Undecodable), string(dlq.UnknownType), string(dlq.TooLarge),
		string(dlq.Permanent), string(dlq.Exhausted), string(dlq.Mismatch), string(dlq.TooOld),
		string(dlq.Crashed), string(dlq.CallUnknown), string(dlq.AmbiguousID), string(dlq.Removed),
	}
}

func reasonFlag(c *invocation) *string {
	c.offer("reason", reasons()...)
	return c.flags.String("reason", "", "filter by `reason`: "+strings.Join(reasons(), ", "))
}

// checkReason refuses a typo in -reason. An application may store reasons of its own, so an
// unknown reason is valid too if some dead letter has it.
func checkReason(ctx context.Context, c *invocation, reason string) error {
	if reason == "" || slices.Contains(reasons(), reason) {
		return nil
	}
	var n int64
	err := withLetters(ctx, c, func(conn *pgx.Conn, store dlqstore.Store) (err error) {
		n, err = store.Count(ctx, conn, dlq.Filter{Reason: dlq.Reason(reason)})
		return err
	})
	if err != nil {
		return err
	}
	if n == 0 {
		return c.usage("-reason %q: must be one of %s", input.Masked(reason), strings.Join(reasons(), ", "))
	}
	return nil
}

func dlqShow(c *invocation) runFunc {
	c.needsDatabase()
	c.takesArguments()
	asJSON := c.flags.Bool("json", false, "print JSON, with binary data encoded as base64")
	return func(ctx context.Context) error {
		if len(c.args) != 1 {
			return c.usage("%s needs one argument, the id of a dead letter, but got %d", c.path, len(c.args))
		}
		id, err := letterID(c, c.args[0])
		if err != nil {
			return err
		}
		return withLetters(ctx, c, func(conn *pgx.Conn, store dlqstore.Store) error {
			l, err := store.Load(ctx, conn, id)
			if err != nil {
				return err
			}
			edits, err := dlqjobs.New(c.schema).Edits(ctx, conn, id)
			if err != nil {
				return err
			}

			// The audit records that the operator has seen the payload. The empty argument means a plain look, as
			// opposed to a download.
			warnUnrecorded(c, actions.NewStore(c.schema).LookAtLetter(ctx, conn, id, "", systemLogin()))
			refused, err := lookAtErrorBodies(ctx, c, conn, l) // the calls that a provider answered with an error
			if err != nil {
				return err
			}
			if *asJSON {
				return output.JSON(c.stdout, withRefusedCalls(withEdits(wholeLetter(l), edits), refused))
			}
			fillRecordedIDs(ctx, conn, c.schema, *l) // the copy shares the pointer Message, so l gets the id
			printLetter(c.stdout, l)
			printEdits(c.stdout, edits)
			for i, r := range refused {
				printErrorBody(c.stdout, r, fmt.Sprintf(".calls[%d].error_body", i))
			}
			return nil
		})
	}
}

func printLetter(w io.Writer, l *dlq.Letter) {
	field := output.Fields(w)
	field("dead letter", strconv.FormatInt(l.ID, 10))
	field("consumer", consumerName(l))
	field("reason", string(l.Reason))
	field("state", string(l.State))
	field("outcome", outcomeText(l.Outcome))
	field("owner", l.Owner)
	field("deliveries", strconv.FormatInt(l.Count, 10))
	field("attempts", strconv.Itoa(l.Attempts))
	field("first failed", output.Time(l.FirstFailedAt))
	field("last failed", output.Time(l.LastFailedAt))
	if !l.ResolvedAt.IsZero() {
		field("settled", output.Time(l.ResolvedAt))
	}
	field("decided by", l.DecidedBy)
	if !l.RedactedAt.IsZero() {
		field("redacted", output.Time(l.RedactedAt))
	}
	field("altered", l.Altered)

	fmt.Fprintln(w)
	printMessage(w, l.Message, uuidText(l.MessageID))
	printErrors(w, l.Errors)
	if !l.RedactedAt.IsZero() {
		fmt.Fprint(w, "\npayload and header values were deleted\n")
		return
	}
	content{l.Message.Headers, l.Message.Payload, l.Encoded, l.KeyID}.print(w)
}

// outcomeText describes the outcome of a replay, or returns "" if none is
// recorded.
func outcomeText(o handler.Outcome) string {
	switch o {
	case 0:
		return ""
	case handler.Superseded:
		return o.String() + ": a newer version was already handled, so this had no effect"
	case handler.Skipped:
		return o.String() + ": the handler skipped it, so this had no effect"
	}
	return o.String()
}

// letterObject returns the JSON form of a dead letter without payload and
// headers. The keys match the column names.
func letterObject(l *dlq.Letter) output.Object {
	out := output.Object{
		"id": l.ID, "consumer": consumerName(l), "consumer_id": l.ConsumerID, "claimed_as": uuidText(l.MessageID),
		"reason": l.Reason, "state": l.State, "count": l.Count, "attempts": l.Attempts, "errors": l.Errors,
	}
	if l.Fingerprint != nil {
		out["fingerprint"] = strconv.FormatInt(*l.Fingerprint, 10) // a JSON number could lose precision
	}
	if l.Outcome != 0 {
		out["outcome"] = l.Outcome.String()
	}
	out.PutText("owner", l.Owner)
	out.PutText("decided_by", l.DecidedBy)
	out.PutText("altered", l.Altered)
	out.PutTime("first_failed_at", l.FirstFailedAt)
	out.PutTime("last_failed_at", l.LastFailedAt)
	out.PutTime("created_at", l.CreatedAt)
	out.PutTime("resolved_at", l.ResolvedAt)
	out.PutTime("redacted_at", l.RedactedAt)
	putMessage(out, l.Message)
	return out
}

// wholeLetter is letterObject with payload and headers.
func wholeLetter(l *dlq.Letter) output.Object {
	out := letterObject(l)
	content{l.Message.Headers, l.Message.Payload, l.Encoded, l.KeyID}.put(out)
	return out
}
