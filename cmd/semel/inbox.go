package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/tables/activity"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// The inbox is the table of stored messages, which wait for a worker, a retry or an operator. An
// [inboxstore.Record] is one of them, and its seq is its sequence number. docs/reference/states.md explains the
// states.

func inboxCommands() []command {
	return []command{
		{name: "status", synopsis: " [flags]", summary: "Count the messages in the inbox by consumer and state.", declare: inboxStatus},
		{name: "groups", synopsis: " [flags]", summary: "List messages awaiting a retry, grouped by error.", declare: inboxGroups},
		{name: "accounts", synopsis: " [-consumer NAME [ACCOUNT]] [flags]", summary: "List provider accounts that have waiting messages, or the messages for one account.", note: accountsNote, declare: inboxAccounts},
		{name: "list", synopsis: " [flags]", summary: "List the messages in the inbox, oldest first.", declare: inboxList},
		{name: "show", synopsis: " -consumer NAME ID | -seq N [flags]", summary: "Show an inbox message and its payload.", declare: inboxShow},
		{name: "run-now", synopsis: " (-group GROUP | -consumer NAME ID... | -seq N) -yes [flags]", summary: "Mark delayed messages or timers as ready to run immediately.", note: asApplication, declare: inboxRunNow},
		{name: "remove", synopsis: " (-consumer NAME (ID... | -type TYPE | -key KEY | -all) | -group GROUP | -seq N) -yes [flags]", summary: "Remove messages from the inbox so that they are not processed.", note: aboutRemove + aboutDrain + asApplication, declare: inboxRemove},
		{name: "purge", synopsis: " [-older AGE] -yes [flags]", summary: "Delete the ids of messages that were processed long ago.", note: aboutInboxPurge + asApplication, declare: inboxPurge},
	}
}

// withInbox checks the schema and the consumer, if one is named, and then runs
// do.
func withInbox(ctx context.Context, c *invocation, consumer string, do func(conn *pgx.Conn, store inboxstore.Store) error) error {
	return c.withSchema(ctx, func(conn *pgx.Conn) error {
		if consumer != "" {
			if err := c.checkConsumer(ctx, conn, consumer); err != nil {
				return err
			}
		}
		return do(conn, inboxstore.New(c.schema))
	})
}

func inboxStatus(c *invocation) runFunc {
	c.needsDatabase()
	asJSON := c.flags.Bool("json", false, "print JSON")
	return func(ctx context.Context) error {
		return withInbox(ctx, c, "", func(conn *pgx.Conn, store inboxstore.Store) error {
			st, err := store.Status(ctx, conn)
			if err != nil {
				return err
			}
			if *asJSON {
				return output.JSON(c.stdout, inboxStatusObject(st))
			}
			return printInboxStatus(c.stdout, st)
		})
	}
}

func printInboxStatus(w io.Writer, st *inboxstore.Status) error {
	if len(st.Consumers) == 0 {
		fmt.Fprintln(w, "the inbox is empty")
		return nil
	}
	t := output.NewTable(w, "CONSUMER", "READY", "DELAYED", "TAKEN", "BEHIND", "PARKED", "READY FOR", "OLDEST", "NEXT DUE")
	for i := range st.Consumers {
		s := &st.Consumers[i]
		readyFor, oldest, next := "", "", ""
		if s.OldestReady > 0 {
			readyFor = output.Age(s.OldestReady)
		}
		if s.Oldest > 0 {
			oldest = output.Age(s.Oldest)
		}
		if !s.NextDue.IsZero() {
			next = output.Time(s.NextDue)
		}
		t.Row(nameOr(s.Consumer, s.ConsumerID), s.Ready, s.Delayed, s.Taken, s.Behind, s.Parked, readyFor, oldest, next)
	}
	if err := t.Flush(); err != nil {
		return err
	}
	if st.AtLeast {
		fmt.Fprintln(w, "\ncounting stopped early: these are lower bounds")
	}
	printScheduled(w, st.Consumers)
	return nil
}

// printScheduled prints the number of each consumer's timers that are not due yet. They are no backlog, so
// they stand below the table and not in it.
func printScheduled(w io.Writer, consumers []inboxstore.ConsumerStatus) {
	gap := "\n"
	for i := range consumers {
		if c := &consumers[i]; c.Scheduled > 0 {
			timers := display.Count(c.Scheduled, "scheduled timer")
			if c.Scheduled >= control.MaxScheduled { // the count stops there
				timers = "at least " + timers
			}
			fmt.Fprintf(w, "%s%q has %s\n", gap, nameOr(c.Consumer, c.ConsumerID), timers)
			gap = ""
		}
	}
}

func inboxList(c *invocation) runFunc {
	c.needsDatabase()
	states := []string{
		string(inboxstore.StateReady), string(inboxstore.StateDelayed), string(inboxstore.StateTaken),
		string(inboxstore.StateBehind), string(inboxstore.StateParked), string(inboxstore.StateScheduled), allStates,
	}
	f := inboxstore.Filter{}
	c.flags.StringVar(&f.Consumer, "consumer", "", "filter by consumer `name`")
	state := c.flags.String("state", allStates, "filter by `state`: "+strings.Join(states, ", "))
	c.offer("state", states...)
	c.flags.StringVar(&f.Type, "type", "", "filter by message `type`")
	key := c.flags.String("key", "", "filter by message `key`")
	c.flags.IntVar(&f.Limit, "limit", 100, "maximum number of rows")
	c.flags.Int64Var(&f.After, "after", 0, "show only messages after this `seq` (sequence number); use it to fetch the next page")
	asJSON := c.flags.Bool("json", false, "print JSON")
	return func(ctx context.Context) error {
		if f.Limit < 1 || f.After < 0 {
			return c.usage("-limit must be at least 1 and -after not negative")
		}
		if !slices.Contains(states, *state) {
			return c.usage("-state %q: must be one of %s", *state, strings.Join(states, ", "))
		}
		if *state != allStates {
			f.State = inboxstore.State(*state)
		}
		f.Key = []byte(*key)
		return withInbox(ctx, c, f.Consumer, func(conn *pgx.Conn, store inboxstore.Store) error {
			records, err := store.List(ctx, conn, f)
			if err != nil {
				return err
			}
			if *asJSON {
				return output.JSON(c.stdout, storedObjects(records))
			}
			if len(records) == 0 {
				fmt.Fprintln(c.stdout, "no messages")
				return nil
			}
			if err := printStored(c.stdout, records); err != nil {
				return err
			}
			if slices.ContainsFunc(records, func(r inboxstore.Record) bool { return r.Message.ID == "" }) {
				fmt.Fprintln(c.stdout, "\nfor a message without an id, use -seq SEQ with show, run-now or remove")
			}
			if len(records) == f.Limit {
				fmt.Fprintf(c.stdout, "\nthere may be more: continue with -after %d\n", records[len(records)-1].Seq)
			}
			return nil
		})
	}
}

func printStored(w io.Writer, records []inboxstore.Record) error {
	t := output.NewTable(w, "SEQ", "CONSUMER", "STATE", "READY", "KEY", "TYPE", "MESSAGE", "ATTEMPTS", "DEAD LETTER", "ERROR")
	for i := range records {
		r := &records[i]
		ready, letter := "", ""
		if waitsInBacklog(r) {
			ready = "in its turn"
		} else if !r.ReadyAt.IsZero() {
			ready = output.Time(r.ReadyAt)
		}
		if r.DeadLetterID != 0 {
			letter = fmt.Sprint(r.DeadLetterID)
		}
		t.Row(r.Seq, nameOr(r.Consumer, r.ConsumerID), r.State, ready, string(r.Message.Key), r.Message.Type, r.Message.ID, r.Attempts, letter, errorText(r))
	}
	return t.Flush()
}

// errorText returns the cell ERROR. For a damaged row, it says what is wrong with the row. Otherwise it has
// the circuit breaker that the message waits for, if any, and the last error.
func errorText(r *inboxstore.Record) string {
	if len(r.Damage) > 0 {
		return "DAMAGED: " + strings.Join(r.Damage, "; ")
	}
	if r.WaitsSince.IsZero() {
		return firstOf(r.Errors)
	}
	text := waitText(r.WaitsFor, r.WaitsSince)
	if len(r.Errors) > 0 {
		text += ", after: " + firstOf(r.Errors)
	}
	return text
}

// seqFlag adds the repeatable flag -seq, and returns the place where its distinct values are collected.
func seqFlag(c *invocation) *[]int64 {
	var seqs []int64
	c.flags.Func("seq", "select a message by its `number` in the SEQ column of \"semel inbox list\", instead of by consumer and id; can be repeated", func(text string) error {
		seq, err := strconv.ParseInt(text, 10, 64)
		if err != nil || seq < 1 {
			return errors.New("it must be a number, at least 1")
		}
		if !slices.Contains(seqs, seq) {
			seqs = append(seqs, seq)
		}
		return nil
	})
	return &seqs
}

// loadByID loads a stored message by the id that an operator has typed. If there is none, the error may add a
// hint, because an operator often has a provider's id without the prefix under which it is stored.
func loadByID(ctx context.Context, conn *pgx.Conn, store inboxstore.Store, consumer, id string) (*inboxstore.Whole, error) {
	w, err := store.Load(ctx, conn, consumer, id)
	if errors.Is(err, inboxstore.ErrNotFound) {
		return nil, fmt.Errorf("%w%s", err, activity.PrefixHint(id))
	}
	return w, err
}

// loadStored returns one record for each id, then one for each seq.
func loadStored(ctx context.Context, conn *pgx.Conn, store inboxstore.Store, consumer string, ids []string, seqs []int64) (records []inboxstore.Record, err error) {
	for _, id := range ids {
		w, err := loadByID(ctx, conn, store, consumer, id)
		if err != nil {
			return nil, err
		}
		records = append(records, w.Record)
	}
	for _, seq := range seqs {
		w, err := store.LoadSeq(ctx, conn, seq)
		if err != nil {
			return nil, err
		}
		records = append(records, w.Record)
	}
	return records, nil
}

func inboxShow(c *invocation) runFunc {
	c.needsDatabase()
	c.takesArguments()
	consumer := c.flags.String("consumer", "", "`name` of the consumer that the message belongs to")
	seq := c.flags.Int64("seq", 0, "select the message by its sequence `number`, instead of by consumer and id")
	asJSON := c.flags.Bool("json", false, "print JSON, with binary data encoded as base64")
	return func(ctx context.Context) error {
		switch {
		case *seq < 0:
			return c.usage("-seq must be at least 1")
		case *seq > 0 && (len(c.args) > 0 || *consumer != ""):
			return c.usage("name a message by its id and -consumer or by -seq, not both")
		case *seq == 0 && (len(c.args) != 1 || *consumer == ""):
			return c.usage("%s needs -consumer and one argument, the id of a message, or -seq: see \"semel inbox list\"", c.path)
		}
		return withInbox(ctx, c, *consumer, func(conn *pgx.Conn, store inboxstore.Store) error {
			var w *inboxstore.Whole
			var err error
			if *seq > 0 {
				w, err = store.LoadSeq(ctx, conn, *seq)
			} else {
				w, err = loadByID(ctx, conn, store, *consumer, c.args[0])
			}
			if err != nil {
				return err
			}
			// The audit records that the operator has seen the payload.
			warnUnrecorded(c, actions.NewStore(c.schema).LookAtMessage(ctx, conn, &w.Record, systemLogin()))
			if *asJSON {
				return output.JSON(c.stdout, wholeStored(w))
			}
			return printWholeStored(c.stdout, w)
		})
	}
}

func printWholeStored(out io.Writer, w *inboxstore.Whole) error {
	field := output.Fields(out)
	field("seq", strconv.FormatInt(w.Seq, 10))
	field("consumer", nameOr(w.Consumer, w.ConsumerID))
	field("state", string(w.State))
	if !w.WaitsSince.IsZero() {
		field("backlog", waitText(w.WaitsFor, w.WaitsSince))
	}
	for _, at := range storedTimes(&w.Record) {
		if !at.time.IsZero() {
			field(at.label, output.Time(at.time))
		}
	}
	field("attempts", strconv.Itoa(w.Attempts))
	if w.DeadLetterID != 0 {
		field("dead letter", strconv.FormatInt(w.DeadLetterID, 10))
	}
	field("damage", strings.Join(w.Damage, "; "))
	field("altered", w.Altered)
	fmt.Fprintln(out)
	printMessage(out, w.Message, uuidText(w.MessageID))
	printErrors(out, w.Errors)
	if w.Letter != nil {
		fmt.Fprintf(out, "\nits dead letter %d\n", w.Letter.ID)
		field("  reason", string(w.Letter.Reason))
		field("  state", string(w.Letter.State))
		field("  owner", w.Letter.Owner)
		field("  decided by", w.Letter.DecidedBy)
		if w.State != inboxstore.StateParked { // a parked message has its letter's errors, which are printed above
			printErrors(out, w.Letter.Errors)
		}
	}
	if err := printBefore(out, w); err != nil {
		return err
	}
	if w.Letter != nil && !w.Letter.RedactedAt.IsZero() {
		fmt.Fprint(out, "\npayload and header values were deleted\n")
		return nil
	}
	content{w.Message.Headers, w.Message.Payload, w.Encoded, w.KeyID}.print(out)
	return nil
}

// printBefore lists the earlier messages with the same key.
func printBefore(out io.Writer, w *inboxstore.Whole) error {
	if w.CountBefore == 0 {
		return nil
	}
	fmt.Fprintf(out, "\nearlier messages with the same key: %d\n", w.CountBefore)
	return printStored(out, w.Before)
}

func inboxStatusObject(st *inboxstore.Status) output.Object {
	consumers := make([]output.Object, 0, len(st.Consumers))
	for i := range st.Consumers {
		s := &st.Consumers[i]
		o := output.Object{
			"consumer": nameOr(s.Consumer, s.ConsumerID), "consumer_id": s.ConsumerID,
			"ready": s.Ready, "delayed": s.Delayed, "taken": s.Taken, "behind": s.Behind, "parked": s.Parked, "scheduled": s.Scheduled,
			"oldest_ready_seconds": nil, "oldest_seconds": nil, "next_due": nil,
		}
		if s.OldestReady > 0 {
			o["oldest_ready_seconds"] = s.OldestReady.Truncate(time.Millisecond).Seconds()
		}
		if s.Oldest > 0 {
			o["oldest_seconds"] = s.Oldest.Truncate(time.Millisecond).Seconds()
		}
		o.PutTime("next_due", s.NextDue)
		consumers = append(consumers, o)
	}
	return output.Object{"consumers": consumers, "at_least": st.AtLeast}
}

// storedTimes returns the times of a stored message. For a message in a breaker's backlog, ReadyAt is only an
// upper bound, and its label says so.
func storedTimes(r *inboxstore.Record) []namedTime {
	ready := "ready"
	if waitsInBacklog(r) {
		ready = "ready at latest"
	}
	return []namedTime{
		{"stored", "stored_at", r.StoredAt},
		{ready, "ready_at", r.ReadyAt},
		{"parked", "parked_at", r.ParkedAt},
		{"first failed", "first_failed_at", r.FirstFailedAt},
		{"last failed", "last_failed_at", r.LastFailedAt},
	}
}

func storedObjects(records []inboxstore.Record) []output.Object {
	objects := make([]output.Object, 0, len(records))
	for i := range records {
		objects = append(objects, storedObject(&records[i]))
	}
	return objects
}

// storedObject returns the JSON form of a stored message without payload and
// headers. The keys match the column names.
func storedObject(r *inboxstore.Record) output.Object {
	out := output.Object{
		"seq": r.Seq, "consumer": nameOr(r.Consumer, r.ConsumerID), "consumer_id": r.ConsumerID, "claimed_as": uuidText(r.MessageID),
		"state": r.State, "attempts": r.Attempts, "errors": r.Errors, "damage": r.Damage,
	}
	if r.Fingerprint != nil {
		out["fingerprint"] = strconv.FormatInt(*r.Fingerprint, 10) // a JSON number could lose precision
	}
	if r.DeadLetterID != 0 {
		out["dead_letter_id"] = r.DeadLetterID
	}
	for _, at := range storedTimes(r) {
		out.PutTime(at.column, at.time)
	}
	putWait(out, r.WaitsFor, r.WaitsSince)
	out.PutText("altered", r.Altered)
	putMessage(out, r.Message)
	return out
}

// wholeStored is storedObject with payload, headers, the dead letter and the
// earlier messages of the key.
func wholeStored(w *inboxstore.Whole) output.Object {
	out := storedObject(&w.Record)
	content{w.Message.Headers, w.Message.Payload, w.Encoded, w.KeyID}.put(out)
	out["before"], out["count_before"] = storedObjects(w.Before), w.CountBefore
	if w.Letter != nil {
		out["dead_letter"] = letterObject(w.Letter)
	}
	return out
}
