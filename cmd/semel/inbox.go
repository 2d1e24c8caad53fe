package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/activity"
)

func inboxCommands() []command {
	return []command{
		{name: "status", synopsis: " [flags]", summary: "Count stored messages by consumer and state.", do: inboxStatus},
		{name: "groups", synopsis: " [flags]", summary: "Group the messages that wait for a retry by cause.", do: inboxGroups},
		{name: "list", synopsis: " [flags]", summary: "List stored messages, oldest first.", do: inboxList},
		{name: "show", synopsis: " -consumer NAME ID | -seq N [flags]", summary: "Show one stored message with its payload.", do: inboxShow},
		{name: "run-now", synopsis: " (-group GROUP | -consumer NAME ID... | -seq N) -yes [flags]", summary: "Make delayed messages ready immediately.", note: asApplication, do: inboxRunNow},
		{name: "remove", synopsis: " (-consumer NAME (ID... | -type TYPE | -key KEY | -all) | -seq N) -yes [flags]", summary: "Remove messages that were stored by mistake.", note: aboutRemove + asApplication, do: inboxRemove},
		{name: "purge", synopsis: " -older AGE -yes [flags]", summary: "Delete old records of handled messages.", note: asApplication, do: inboxPurge},
	}
}

// withInbox checks the schema and the consumer, if one is named, and then runs
// do.
func (c *invocation) withInbox(ctx context.Context, consumer string, do func(conn *pgx.Conn, store inbox.Store) error) error {
	return c.withSchema(ctx, func(conn *pgx.Conn) error {
		if consumer != "" {
			if err := c.checkConsumer(ctx, conn, dlq.NewStore(c.schema), consumer); err != nil {
				return err
			}
		}
		return do(conn, inbox.NewStore(c.schema))
	})
}

func inboxStatus(ctx context.Context, c *invocation) error {
	c.needsDatabase()
	asJSON := c.flags.Bool("json", false, "print JSON")
	if err := c.parseNoArguments(); err != nil {
		return err
	}
	return c.withInbox(ctx, "", func(conn *pgx.Conn, store inbox.Store) error {
		st, err := store.Status(ctx, conn)
		if err != nil {
			return err
		}
		if *asJSON {
			return writeJSON(c.stdout, inboxStatusObject(st))
		}
		return c.printInboxStatus(st)
	})
}

func (c *invocation) printInboxStatus(st *inbox.Status) error {
	if len(st.Consumers) == 0 {
		fmt.Fprintln(c.stdout, "the inbox is empty")
		return nil
	}
	t := newTable(c.stdout, "CONSUMER", "READY", "DELAYED", "TAKEN", "BEHIND", "PARKED", "READY FOR", "OLDEST", "NEXT DUE")
	for i := range st.Consumers {
		s := &st.Consumers[i]
		readyFor, oldest, next := "", "", ""
		if s.OldestReady > 0 {
			readyFor = ageText(s.OldestReady)
		}
		if s.Oldest > 0 {
			oldest = ageText(s.Oldest)
		}
		if !s.NextDue.IsZero() {
			next = formatTime(s.NextDue)
		}
		t.row(nameOr(s.Consumer, s.ConsumerID), s.Ready, s.Delayed, s.Taken, s.Behind, s.Parked, readyFor, oldest, next)
	}
	if err := t.flush(); err != nil {
		return err
	}
	if st.AtLeast {
		fmt.Fprintln(c.stdout, "\ncounting stopped early: these are lower bounds")
	}
	return nil
}

func inboxList(ctx context.Context, c *invocation) error {
	c.needsDatabase()
	states := []string{
		string(inbox.StateReady), string(inbox.StateDelayed), string(inbox.StateTaken),
		string(inbox.StateBehind), string(inbox.StateParked), allStates,
	}
	f := inbox.Filter{}
	c.flags.StringVar(&f.Consumer, "consumer", "", "filter by consumer `name`")
	state := c.flags.String("state", allStates, "filter by `state`: "+strings.Join(states, ", "))
	c.flags.StringVar(&f.Type, "type", "", "only messages of this `type`")
	key := c.flags.String("key", "", "only messages of this `key`")
	c.flags.IntVar(&f.Limit, "limit", 100, "maximum number of rows")
	c.flags.Int64Var(&f.After, "after", 0, "only those with a greater `seq`: the next page")
	asJSON := c.flags.Bool("json", false, "print JSON")
	if err := c.parseNoArguments(); err != nil {
		return err
	}
	if f.Limit < 1 || f.After < 0 {
		return c.usage("-limit must be at least 1 and -after not negative")
	}
	if !slices.Contains(states, *state) {
		return c.usage("-state %q: must be one of %s", *state, strings.Join(states, ", "))
	}
	if *state != allStates {
		f.State = inbox.State(*state)
	}
	f.Key = []byte(*key)
	return c.withInbox(ctx, f.Consumer, func(conn *pgx.Conn, store inbox.Store) error {
		records, err := store.List(ctx, conn, f)
		if err != nil {
			return err
		}
		if *asJSON {
			return writeJSON(c.stdout, storedObjects(records))
		}
		if len(records) == 0 {
			fmt.Fprintln(c.stdout, "no messages")
			return nil
		}
		if err := c.printStored(records); err != nil {
			return err
		}
		if slices.ContainsFunc(records, func(r inbox.Record) bool { return r.Message.ID == "" }) {
			fmt.Fprintln(c.stdout, "\nfor a message without an id, use -seq SEQ with show, run-now or remove")
		}
		if len(records) == f.Limit {
			fmt.Fprintf(c.stdout, "\nthere may be more: continue with -after %d\n", records[len(records)-1].Seq)
		}
		return nil
	})
}

func (c *invocation) printStored(records []inbox.Record) error {
	t := newTable(c.stdout, "SEQ", "CONSUMER", "STATE", "READY", "KEY", "TYPE", "MESSAGE", "ATTEMPTS", "LETTER", "ERROR")
	for i := range records {
		r := &records[i]
		ready, letter := "", ""
		if !r.ReadyAt.IsZero() {
			ready = formatTime(r.ReadyAt)
		}
		if r.DeadLetterID != 0 {
			letter = fmt.Sprint(r.DeadLetterID)
		}
		t.row(r.Seq, nameOr(r.Consumer, r.ConsumerID), r.State, ready, string(r.Message.Key), r.Message.Type, r.Message.ID, r.Attempts, letter, errorText(r))
	}
	return t.flush()
}

// errorText returns the damage of a row or else the last error of its message.
func errorText(r *inbox.Record) string {
	if len(r.Damage) > 0 {
		return "DAMAGED: " + strings.Join(r.Damage, "; ")
	}
	return firstOf(r.Errors)
}

// seqFlag collects the distinct values of -seq.
func (c *invocation) seqFlag() *[]int64 {
	var seqs []int64
	c.flags.Func("seq", "the `number` under SEQ in \"semel inbox list\", instead of consumer and id; may be repeated", func(text string) error {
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

// loadByID loads a stored message by the id that an operator has typed.
func loadByID(ctx context.Context, conn *pgx.Conn, store inbox.Store, consumer, id string) (*inbox.Whole, error) {
	w, err := store.Load(ctx, conn, consumer, id)
	if errors.Is(err, inbox.ErrNotFound) {
		return nil, fmt.Errorf("%w%s", err, activity.PrefixHint(id))
	}
	return w, err
}

// loadStored returns one record for each id, then one for each seq.
func loadStored(ctx context.Context, conn *pgx.Conn, store inbox.Store, consumer string, ids []string, seqs []int64) (records []inbox.Record, err error) {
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
