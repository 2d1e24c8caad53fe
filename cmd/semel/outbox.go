package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/outbox"
)

func outboxCommands() []command {
	return []command{
		{name: "status", synopsis: " [flags]", summary: "Show the backlog of unpublished events, the running relays and the replication slots.", do: outboxStatus},
		{name: "list", synopsis: " [flags]", summary: "List events: unpublished ones oldest first, others newest first.", do: outboxList},
		{name: "show", synopsis: " ID [flags]", summary: "Show one event with its payload.", do: outboxShow},
		{name: "retry", synopsis: " ID... | -quarantined -yes [flags]", summary: "Retry waiting or quarantined events immediately.", do: outboxRetry},
		{name: "discard", synopsis: " ID... | -quarantined -yes [flags]", summary: "Discard events without publishing them.", do: outboxDiscard},
		{name: "purge", synopsis: " -older AGE -yes [flags]", summary: "Delete old published or discarded events, optionally after archiving them.", do: outboxPurge},
		{name: "restore", synopsis: " FILE... [flags]", summary: "Restore or list archived events.", note: aboutRestore, do: outboxRestore},
	}
}

// withOutbox checks the schema and then runs do.
func (c *invocation) withOutbox(ctx context.Context, do func(conn *pgx.Conn, store outbox.Store) error) error {
	return c.withSchema(ctx, func(conn *pgx.Conn) error {
		return do(conn, outbox.NewStore(c.schema))
	})
}

// eventFilter adds the flags that choose events.
func (c *invocation) eventFilter() (f *outbox.Filter, quarantined *bool) {
	f = &outbox.Filter{}
	c.flags.StringVar(&f.AggregateType, "type", "", "filter by aggregate `type`")
	c.flags.StringVar(&f.AggregateID, "id", "", "filter by aggregate `id`")
	c.flags.Var((*age)(&f.Older), "older", "only events older than this `age`: 10m, 36h, 14d")
	c.flags.IntVar(&f.Limit, "limit", 100, "maximum number of events")
	return f, c.flags.Bool("quarantined", false, "only quarantined events")
}

func outboxList(ctx context.Context, c *invocation) error {
	c.needsDatabase()
	states := []string{
		string(outbox.StatePending), string(outbox.StateWaiting), string(outbox.StateQuarantined),
		string(outbox.StatePublished), string(outbox.StateDiscarded), allStates,
	}
	f, quarantined := c.eventFilter()
	state := c.flags.String("state", allStates, "filter by `state`: "+strings.Join(states, ", "))
	asJSON := c.flags.Bool("json", false, "print JSON")
	if err := c.parseNoArguments(); err != nil {
		return err
	}
	if f.Limit < 1 {
		return c.usage("-limit must be at least 1")
	}
	if !slices.Contains(states, *state) {
		return c.usage("-state %q: must be one of %s", *state, strings.Join(states, ", "))
	}
	switch {
	case *quarantined && *state != allStates && *state != string(outbox.StateQuarantined):
		return c.usage("-quarantined and -state %s are mutually exclusive", *state)
	case *quarantined:
		f.State = outbox.StateQuarantined
	case *state != allStates:
		f.State = outbox.State(*state)
	}
	return c.withOutbox(ctx, func(conn *pgx.Conn, store outbox.Store) error {
		records, err := store.List(ctx, conn, *f)
		if err != nil {
			return err
		}
		if *asJSON {
			return writeJSON(c.stdout, eventObjects(records))
		}
		if len(records) == 0 {
			fmt.Fprintln(c.stdout, "no events")
			return nil
		}
		if err := c.printEvents(records); err != nil {
			return err
		}
		if len(records) == f.Limit {
			fmt.Fprintf(c.stdout, "\nthere may be more: see -limit\n")
		}
		return nil
	})
}

func (c *invocation) printEvents(records []outbox.Record) error {
	t := newTable(c.stdout, "ID", "STATE", "AGGREGATE", "TYPE", "WRITTEN", "ATTEMPTS", "ERROR")
	for i := range records {
		r := &records[i]
		t.row(r.ID, r.State, r.AggregateType+" "+r.AggregateID, r.Type, formatTime(r.CreatedAt), r.Attempts, t.errorCell(r.LastError))
	}
	return t.flush()
}

// maxCountedBytes is the size up to which outbox status counts all events.
const maxCountedBytes = 256 << 20

func outboxStatus(ctx context.Context, c *invocation) error {
	c.needsDatabase()
	asJSON := c.flags.Bool("json", false, "print JSON")
	if err := c.parseNoArguments(); err != nil {
		return err
	}
	return c.withOutbox(ctx, func(conn *pgx.Conn, store outbox.Store) error {
		st, err := store.Status(ctx, conn)
		if err != nil {
			return err
		}
		st.Rows = -1 // the estimate can be far off after a purge or a burst
		if st.Bytes <= maxCountedBytes {
			st.Rows, err = store.Count(ctx, conn)
			if err != nil {
				return err
			}
		}
		slots, err := store.Slots(ctx, conn)
		if err != nil {
			return err
		}
		if *asJSON {
			out := statusObject(st)
			out["slots"] = slotObjects(slots)
			return writeJSON(c.stdout, out)
		}
		return c.printStatus(st, slots)
	})
}

func (c *invocation) printStatus(st *outbox.Status, slots []outbox.SlotStatus) error {
	if len(st.Kinds) == 0 {
		fmt.Fprintln(c.stdout, "no unpublished events")
	} else {
		t := newTable(c.stdout, "AGGREGATE TYPE", "PENDING", "WAITING", "QUARANTINED", "OLDEST")
		for _, k := range st.Kinds {
			oldest := ""
			if k.Oldest > 0 {
				oldest = ageText(k.Oldest)
			}
			t.row(k.AggregateType, k.Pending, k.Waiting, k.Quarantined, oldest)
		}
		if err := t.flush(); err != nil {
			return err
		}
	}
	if st.AtLeast {
		fmt.Fprintln(c.stdout, "\ncounting stopped early: these are lower bounds")
	}
	fmt.Fprintln(c.stdout)
	switch {
	case len(st.Relays) == 0 && slices.ContainsFunc(slots, mayPublish):
		fmt.Fprintln(c.stdout, "no relay is running: nothing is published, unless Debezium reads a slot below")
		fmt.Fprintln(c.stdout, "with Debezium, events stay pending until semel check or semel outbox purge runs with -published-by")
	case len(st.Relays) == 0:
		fmt.Fprintln(c.stdout, "no relay is running: nothing is published")
	default:
		t := newTable(c.stdout, "RELAY", "SHARDS", "SINCE")
		for _, r := range st.Relays {
			t.row(r.Name, r.Shards, formatTime(r.StartedAt))
		}
		if err := t.flush(); err != nil {
			return err
		}
		if st.UnownedShards > 0 {
			fmt.Fprintf(c.stdout, "\n%d of 256 shards have no relay: their events wait\n", st.UnownedShards)
		}
	}
	if err := c.printSlots(slots); err != nil {
		return err
	}
	rows := ""
	if st.Rows >= 0 {
		rows = display.Count(st.Rows, "event") + " in total, "
	}
	fmt.Fprintf(c.stdout, "\n%s%s on disk\n", rows, display.Bytes(st.Bytes))
	return nil
}

func statusObject(st *outbox.Status) object {
	kinds := make([]object, 0, len(st.Kinds))
	for _, k := range st.Kinds {
		o := object{"aggregate_type": k.AggregateType, "pending": k.Pending, "waiting": k.Waiting, "quarantined": k.Quarantined, "oldest_seconds": nil}
		if k.Oldest > 0 {
			o["oldest_seconds"] = k.Oldest.Truncate(time.Millisecond).Seconds()
		}
		kinds = append(kinds, o)
	}
	relays := make([]object, 0, len(st.Relays))
	for _, r := range st.Relays {
		o := object{"id": r.ID, "name": r.Name, "shards": r.Shards}
		o.putTime("started_at", r.StartedAt)
		relays = append(relays, o)
	}
	out := object{"aggregate_types": kinds, "at_least": st.AtLeast, "relays": relays, "unowned_shards": st.UnownedShards, "bytes": st.Bytes, "rows": nil}
	if st.Rows >= 0 {
		out["rows"] = st.Rows
	}
	return out
}
