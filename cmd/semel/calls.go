package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/tables/activity"
	"github.com/semel-go/semel/internal/tables/callstore"
)

// A call is a request that a handler sends to an external provider. The ledger, package calls, records it
// under its message and its step, which is the handler's name for that call. A call's generation starts at 1.
// It rises when the call is made again after the provider or an operator has reported that it was not done.

func callsCommands() []command {
	return []command{
		{name: "list", synopsis: " [flags]", summary: "List calls, newest first.", declare: callsList},
		{name: "show", synopsis: " -consumer NAME MESSAGE [-step STEP] [flags]", summary: "Show the calls made for a message, and their results.", declare: callsShow},
		{
			name: "resolve", synopsis: " (-consumer NAME MESSAGE... | -group GROUP) -done | -not-done | -retry | -not-from-provider -yes [flags]",
			summary: "Resolve calls with an unknown outcome, or correct an earlier resolution.", note: resolveNote + "\n\n" + asApplication, declare: callsResolve,
		},
	}
}

// openCalls is the -state value for calls that may need an operator.
const openCalls = "open"

func callsList(c *invocation) runFunc {
	c.needsDatabase()
	states := []string{openCalls}
	for s := callstore.Started; s <= callstore.Ready; s++ {
		states = append(states, s.String())
	}
	states = append(states, allStates)
	f := callstore.Filter{}
	c.flags.StringVar(&f.Consumer, "consumer", "", "filter by consumer `name`")
	state := c.flags.String("state", openCalls, "filter by `state`: "+strings.Join(states, ", ")+"; open selects calls with an unknown outcome, started calls whose process has exited, and done calls that belong to an open dead letter and have no result from the provider")
	c.offer("state", states...)
	c.flags.StringVar(&f.Step, "step", "", "filter by `step` name")
	c.flags.IntVar(&f.Limit, "limit", 100, "maximum number of rows")
	asJSON := c.flags.Bool("json", false, "print JSON")
	return func(ctx context.Context) error {
		at := slices.Index(states, *state)
		switch {
		case f.Limit < 1:
			return c.usage("-limit must be at least 1")
		case at < 0:
			return c.usage("-state %q: must be one of %s", *state, strings.Join(states, ", "))
		case *state == openCalls:
			f.Open = true
		case *state != allStates:
			f.State = callstore.State(at) // the index in states equals the value of the state
		}
		return withCalls(ctx, c, f.Consumer, func(conn *pgx.Conn, store callstore.Store) error {
			records, err := listCalls(ctx, conn, store, f)
			switch {
			case err != nil:
				return err
			case *asJSON:
				return output.JSON(c.stdout, callObjects(records))
			case len(records) == 0 && f.Open:
				fmt.Fprintln(c.stdout, "no open calls: -state all also lists the others")
				return nil
			case len(records) == 0:
				fmt.Fprintln(c.stdout, "no calls")
				return nil
			}
			if err := printCalls(c.stdout, records); err != nil {
				return err
			}
			if len(records) == f.Limit {
				fmt.Fprintln(c.stdout, "\nthere may be more: raise -limit, or narrow the list")
			}
			return nil
		})
	}
}

// listCalls returns the calls that match f. The open ones include the done calls that may need a result.
func listCalls(ctx context.Context, conn *pgx.Conn, store callstore.Store, f callstore.Filter) ([]callstore.Record, error) {
	records, err := store.List(ctx, conn, f)
	if err != nil || !f.Open {
		return records, err
	}
	done, err := store.NeedingResult(ctx, conn, bulkPage)
	records = append(records, slices.DeleteFunc(done, func(r callstore.Record) bool {
		return f.Consumer != "" && r.Consumer != f.Consumer || f.Step != "" && r.Step != f.Step
	})...)
	return records[:min(len(records), f.Limit)], err
}

// withCalls checks the schema and the consumer, if one is named, and then runs
// do.
func withCalls(ctx context.Context, c *invocation, consumer string, do func(conn *pgx.Conn, store callstore.Store) error) error {
	return c.withSchema(ctx, func(conn *pgx.Conn) error {
		if consumer != "" {
			if err := c.checkConsumer(ctx, conn, consumer); err != nil {
				return err
			}
		}
		return do(conn, callstore.New(c.schema))
	})
}

func printCalls(w io.Writer, records []callstore.Record) error {
	t := output.NewTable(w, "CONSUMER", "MESSAGE", "STEP", "STATE", "GENERATION", "ATTEMPTS", "FIRST SENT", "DEAD LETTER", "ERROR")
	for i := range records {
		r := &records[i]
		sent, letter := "", ""
		if !r.SentFirst.IsZero() {
			sent = output.Time(r.SentFirst)
		}
		if r.LetterID != 0 {
			letter = fmt.Sprintf("%d %s", r.LetterID, r.LetterState)
		}
		t.Row(nameOr(r.Consumer, r.ConsumerID), r.Message, r.Step, callState(r), r.Generation, r.Attempts, sent, letter, r.Error)
	}
	return t.Flush()
}

// callState formats the state for display. If a call is done and has an error, that error says why its
// result was not kept.
func callState(r *callstore.Record) string {
	switch {
	case r.UnderWay:
		return r.State.String() + ", in progress"
	case r.State == callstore.Done && r.Error != "":
		return "done, no result"
	}
	return r.State.String()
}

func callsShow(c *invocation) runFunc {
	c.needsDatabase()
	c.takesArguments()
	f := callstore.Filter{}
	c.flags.StringVar(&f.Consumer, "consumer", "", "`name` of the consumer that made the calls")
	c.flags.StringVar(&f.Step, "step", "", "show only the call with this `step` name")
	asJSON := c.flags.Bool("json", false, "print JSON, with binary data encoded as base64")
	return func(ctx context.Context) error {
		if len(c.args) != 1 || f.Consumer == "" {
			return c.usage("%s needs -consumer and one argument, the id of a message: see \"semel calls list\"", c.path)
		}
		f.Message = c.args[0]
		return withCalls(ctx, c, f.Consumer, func(conn *pgx.Conn, store callstore.Store) error {
			records, err := callsOf(ctx, conn, store, f)
			if err != nil {
				return err
			}
			var whole []output.Object
			for i := range records {
				r, err := store.Load(ctx, conn, records[i].Ref)
				if err != nil {
					return err
				}
				if len(r.Result) > 0 { // the audit records who has seen a result, as it does for a payload
					warnUnrecorded(c, actions.NewStore(c.schema).LookAtResult(ctx, conn, r.Ref, systemLogin()))
				}
				recordLookAtErrorBody(ctx, c, conn, r)
				if *asJSON {
					whole = append(whole, wholeCall(r))
					continue
				}
				if i > 0 {
					fmt.Fprintln(c.stdout)
				}
				printCall(c.stdout, r, fmt.Sprintf(".[%d]", i))
			}
			if *asJSON {
				return output.JSON(c.stdout, whole)
			}
			return nil
		})
	}
}

// callsOf returns the calls of one message, or an error if it has none.
func callsOf(ctx context.Context, conn *pgx.Conn, store callstore.Store, f callstore.Filter) ([]callstore.Record, error) {
	records, err := store.List(ctx, conn, f)
	if err == nil && len(records) == 0 {
		of := ""
		if f.Step != "" {
			of = fmt.Sprintf(" of step %q", f.Step)
		}
		err = fmt.Errorf("message %.255q of consumer %q has made no call%s%s", f.Message, f.Consumer, of, activity.PrefixHint(f.Message))
	}
	return records, err
}

// printCall prints one call with its result. jsonPath locates the call in the output of -json, to which the
// text refers if it cuts a long body.
func printCall(w io.Writer, r *callstore.Record, jsonPath string) {
	field := output.Fields(w)
	field("consumer", nameOr(r.Consumer, r.ConsumerID))
	field("message", r.Message)
	field("dedup id", r.MessageID.String()) // the UUID that stands for the message's id in the tables
	field("step", r.Step)
	field("state", callState(r))
	field("generation", strconv.Itoa(r.Generation))
	field("attempts", strconv.Itoa(r.Attempts))
	field("key", r.Key)
	for _, at := range callTimes(r) {
		if !at.time.IsZero() {
			field(at.label, output.Time(at.time))
		}
	}
	if r.Generation > 1 {
		field("earlier keys", `not stored; "first sent" refers to this key`)
	}
	field("resolved by", r.ResolvedBy)
	if r.LetterID != 0 {
		field("dead letter", fmt.Sprintf("%d, %s", r.LetterID, r.LetterState))
	}
	if r.Error != "" {
		fmt.Fprintf(w, "\nerror\n  %s\n", strings.ReplaceAll(display.Escape(r.Error), "\n", "\n    "))
	}
	printErrorBody(w, r, jsonPath+".error_body")
	printResult(w, r, jsonPath+".result")
}

// printResult prints the result of a call. jsonPath locates it in the output of semel calls show -json.
func printResult(w io.Writer, r *callstore.Record, jsonPath string) {
	switch {
	case r.Result == nil && (r.State != callstore.Done || r.Error != ""): // print nothing: the state says why there is no result
	case r.Encoded:
		fmt.Fprintf(w, "\nresult is encoded: %d bytes under key id %q\n", len(r.Result), r.KeyID)
	case r.Result == nil:
		fmt.Fprint(w, "\nno result\n")
	case len(r.Result) == 0:
		fmt.Fprint(w, "\nempty result\n")
	default:
		fmt.Fprintf(w, "\nresult, %d bytes\n%s", len(r.Result), output.Body(r.Result, jsonPath))
	}
}

func callTimes(r *callstore.Record) []namedTime {
	return []namedTime{
		{"written", "created_at", r.CreatedAt},
		{"changed", "updated_at", r.UpdatedAt},
		{"first sent", "sent_first_at", r.SentFirst},
		{"deadline", "deadline", r.Deadline},
		{"leased until", "lease_until", r.LeaseUntil},
	}
}

func callObjects(records []callstore.Record) []output.Object {
	objects := make([]output.Object, 0, len(records))
	for i := range records {
		objects = append(objects, callObject(&records[i]))
	}
	return objects
}

// callObject returns the JSON form of a call without its result. The keys match
// the column names.
func callObject(r *callstore.Record) output.Object {
	out := output.Object{
		"consumer": nameOr(r.Consumer, r.ConsumerID), "consumer_id": r.ConsumerID, "claimed_as": r.MessageID.String(),
		"step": r.Step, "state": r.State.String(), "under_way": r.UnderWay, "generation": r.Generation, "attempts": r.Attempts,
	}
	out.Put("message_id", []byte(r.Message))
	out.PutText("idempotency_key", r.Key)
	for _, at := range callTimes(r) {
		out.PutTime(at.column, at.time)
	}
	out.PutText("error", r.Error)
	out.PutTime("error_body_at", r.ErrorBody.At)
	out.PutText("resolved_by", r.ResolvedBy)
	if r.LetterID != 0 {
		out["dead_letter_id"], out["dead_letter_state"] = r.LetterID, r.LetterState
	}
	return out
}

// wholeCall is callObject with the result and the error body.
func wholeCall(r *callstore.Record) output.Object {
	out := callObject(r)
	putErrorBody(out, &r.ErrorBody)
	switch {
	case r.Result == nil && r.State != callstore.Done: // omit the key; only a done call gets a null result
	case r.Encoded:
		out["result_encoded"] = output.Object{"key_id": r.KeyID, "bytes": len(r.Result)}
	default:
		out.Put("result", r.Result)
	}
	return out
}
