package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/operator/outboxstore"
)

// The outbox is the table of outgoing messages, the events. The events of one aggregate, the entity that they
// belong to, are published in order. An event is quarantined if the relay has stopped retrying it.

func outboxCommands() []command {
	return []command{
		{name: "status", synopsis: " [flags]", summary: "Show the backlog of unpublished events, the running relays and the replication slots.", note: outboxStatusNote, declare: outboxStatus},
		{name: "list", synopsis: " [flags]", summary: "List events. Unpublished events are sorted oldest first, and all others newest first.", declare: outboxList},
		{name: "show", synopsis: " ID [flags]", summary: "Show an event and its payload.", declare: outboxShow},
		{name: "retry", synopsis: " ID... | -quarantined -yes [flags]", summary: "Retry waiting or quarantined events immediately.", declare: outboxRetry},
		{name: "discard", synopsis: " ID... | -quarantined -yes [flags]", summary: "Discard events without publishing them.", declare: outboxDiscard},
		{name: "move", synopsis: " [DESTINATION] [-finish] -yes [flags]", summary: "Change the destination that the outbox publishes to.", note: aboutMove, declare: outboxMove},
		{name: "purge", synopsis: " -older AGE -yes [flags]", summary: "Delete old published or discarded events, optionally after archiving them.", declare: outboxPurge},
		{name: "restore", synopsis: " FILE... [flags]", summary: "Restore or list archived events.", note: aboutRestore, declare: outboxRestore},
	}
}

// withOutbox checks the schema and then runs do.
func withOutbox(ctx context.Context, c *invocation, do func(conn *pgx.Conn, store outboxstore.Store) error) error {
	return c.withSchema(ctx, func(conn *pgx.Conn) error {
		return do(conn, outboxstore.New(c.schema))
	})
}

// declareEventFilter adds the flags that choose events.
func declareEventFilter(c *invocation) (f *outboxstore.Filter, quarantined *bool) {
	f = &outboxstore.Filter{}
	c.flags.StringVar(&f.AggregateType, "type", "", "filter by aggregate `type`")
	c.flags.StringVar(&f.AggregateID, "id", "", "filter by aggregate `id`")
	c.flags.Var((*age)(&f.Older), "older", "select only events older than this `age`, such as 10m, 36h or 14d")
	c.flags.IntVar(&f.Limit, "limit", 100, "maximum number of events")
	return f, c.flags.Bool("quarantined", false, "select only quarantined events")
}

func outboxList(c *invocation) runFunc {
	c.needsDatabase()
	states := []string{
		string(outboxstore.StatePending), string(outboxstore.StateWaiting), string(outboxstore.StateQuarantined),
		string(outboxstore.StatePublished), string(outboxstore.StateDiscarded), allStates,
	}
	f, quarantined := declareEventFilter(c)
	state := c.flags.String("state", allStates, "filter by `state`: "+strings.Join(states, ", "))
	c.offer("state", states...)
	asJSON := c.flags.Bool("json", false, "print JSON")
	return func(ctx context.Context) error {
		if f.Limit < 1 {
			return c.usage("-limit must be at least 1")
		}
		if !slices.Contains(states, *state) {
			return c.usage("-state %q: must be one of %s", *state, strings.Join(states, ", "))
		}
		switch {
		case *quarantined && *state != allStates && *state != string(outboxstore.StateQuarantined):
			return c.usage("-quarantined and -state %s are mutually exclusive", *state)
		case *quarantined:
			f.State = outboxstore.StateQuarantined
		case *state != allStates:
			f.State = outboxstore.State(*state)
		}
		return withOutbox(ctx, c, func(conn *pgx.Conn, store outboxstore.Store) error {
			records, err := store.List(ctx, conn, *f)
			if err != nil {
				return err
			}
			if *asJSON {
				return output.JSON(c.stdout, eventObjects(records))
			}
			if len(records) == 0 {
				fmt.Fprintln(c.stdout, "no events")
				return nil
			}
			if err := printEvents(c.stdout, records); err != nil {
				return err
			}
			if len(records) == f.Limit {
				fmt.Fprintf(c.stdout, "\nthere may be more: see -limit\n")
			}
			return nil
		})
	}
}

func printEvents(w io.Writer, records []outboxstore.Record) error {
	t := output.NewTable(w, "ID", "STATE", "AGGREGATE", "TYPE", "WRITTEN", "ATTEMPTS", "ERROR")
	for i := range records {
		r := &records[i]
		t.Row(r.ID, r.State, r.AggregateType+" "+r.AggregateID, r.Type, output.Time(r.CreatedAt), r.Attempts, t.ErrorCell(r.LastError))
	}
	return t.Flush()
}

func outboxShow(c *invocation) runFunc {
	c.needsDatabase()
	c.takesArguments()
	asJSON := c.flags.Bool("json", false, "print JSON, with binary data encoded as base64")
	return func(ctx context.Context) error {
		if len(c.args) != 1 {
			return c.usage("%s needs one argument, the id of an event, but got %d", c.path, len(c.args))
		}
		if err := checkEventIDs(c, c.args); err != nil {
			return err
		}
		return withOutbox(ctx, c, func(conn *pgx.Conn, store outboxstore.Store) error {
			r, err := store.Load(ctx, conn, c.args[0])
			if err != nil {
				return err
			}

			// The audit records that the operator has seen the payload.
			warnUnrecorded(c, actions.NewStore(c.schema).LookAtEvent(ctx, conn, r.ID, systemLogin()))
			if *asJSON {
				return output.JSON(c.stdout, wholeEvent(r))
			}
			printEvent(c.stdout, r)
			return nil
		})
	}
}

func checkEventIDs(c *invocation, ids []string) error {
	for _, id := range ids {
		if _, err := uuid.Parse(id); err != nil {
			return c.usage("invalid event id %q: must be a UUID, see \"semel outbox list\"", id)
		}
	}
	return nil
}

func printEvent(w io.Writer, r *outboxstore.Record) {
	field := output.Fields(w)
	field("event", r.ID)
	field("state", string(r.State))
	field("written", output.Time(r.CreatedAt))
	for _, at := range eventTimes(r) {
		if !at.time.IsZero() {
			field(at.label, output.Time(at.time))
		}
	}
	if r.Attempts > 0 {
		field("failed attempts", strconv.Itoa(r.Attempts))
	}
	field("seq", fmt.Sprintf("%d in shard %d", r.Seq, r.Shard))

	fmt.Fprintln(w)
	field("aggregate", r.AggregateType+" "+r.AggregateID)
	field("type", r.Type)
	if r.Version != 0 {
		field("version", strconv.FormatInt(r.Version, 10))
	}
	field("correlation id", r.CorrelationID)
	field("causation id", r.CausationID)
	field("source", r.Source)
	field("content type", r.ContentType)
	if !r.OccurredAt.IsZero() {
		field("occurred", output.Time(r.OccurredAt))
	}
	if r.LastError != "" {
		fmt.Fprintf(w, "\nlast error\n  %s\n", strings.ReplaceAll(display.Escape(r.LastError), "\n", "\n    "))
	}
	content{r.Headers, r.Payload, r.Encoded, r.KeyID}.print(w)
}

func eventTimes(r *outboxstore.Record) []namedTime {
	return []namedTime{
		{"published", "published_at", r.PublishedAt},
		{"discarded", "discarded_at", r.DiscardedAt},
		{"in quarantine", "quarantined_at", r.QuarantinedAt},
		{"next attempt", "next_attempt_at", r.NextAttemptAt},
		{"first failed", "first_failed_at", r.FirstFailedAt},
	}
}

func eventObjects(records []outboxstore.Record) []output.Object {
	objects := make([]output.Object, 0, len(records))
	for i := range records {
		objects = append(objects, eventObject(&records[i]))
	}
	return objects
}

// eventObject returns the JSON form of an event without payload and headers.
// The keys match the column names, except aggregate_type and aggregate_id.
func eventObject(r *outboxstore.Record) output.Object {
	out := output.Object{
		"id": r.ID, "seq": r.Seq, "shard": r.Shard, "state": r.State, "attempts": r.Attempts,
		"aggregate_type": r.AggregateType, "aggregate_id": r.AggregateID, "type": r.Type,
	}
	if r.Version != 0 {
		out["version"] = r.Version
	}
	out.PutTime("created_at", r.CreatedAt)
	for _, at := range eventTimes(r) {
		out.PutTime(at.column, at.time)
	}
	out.PutTime("occurred_at", r.OccurredAt)
	out.PutText("correlation_id", r.CorrelationID)
	out.PutText("causation_id", r.CausationID)
	out.PutText("source", r.Source)
	out.PutText("content_type", r.ContentType)
	out.PutText("last_error", r.LastError)
	return out
}

// wholeEvent is eventObject with payload and headers.
func wholeEvent(r *outboxstore.Record) output.Object {
	out := eventObject(r)
	content{r.Headers, r.Payload, r.Encoded, r.KeyID}.put(out)
	return out
}
