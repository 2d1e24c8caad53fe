package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/outboxstore"
)

// semel outbox status shows the unpublished events, the relays with their shards, and PostgreSQL's replication
// slots. A shard is one of 256 sets of aggregates that the relays divide among themselves. A slot may belong
// to a relay that follows PostgreSQL's log, or to Debezium, which can publish the outbox instead of a relay.

const outboxStatusNote = `If the outbox table is larger than 256 MB, the output omits the total number of events.`

// maxCountedBytes is the size of the table up to which the command counts all events.
const maxCountedBytes = 256 << 20

func outboxStatus(c *invocation) runFunc {
	c.needsDatabase()
	asJSON := c.flags.Bool("json", false, "print JSON")
	return func(ctx context.Context) error {
		return withOutbox(ctx, c, func(conn *pgx.Conn, store outboxstore.Store) error {
			st, err := store.Status(ctx, conn)
			if err != nil {
				return err
			}
			st.Rows = -1 // unknown: the estimate from Status can be far off after a purge or a burst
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
				return output.JSON(c.stdout, out)
			}
			return printOutboxStatus(c.stdout, st, slots)
		})
	}
}

// printKinds prints the unpublished events by aggregate type.
func printKinds(w io.Writer, st *outboxstore.Status) error {
	if len(st.Kinds) == 0 {
		fmt.Fprintln(w, "no unpublished events")
	} else {
		t := output.NewTable(w, "AGGREGATE TYPE", "PENDING", "WAITING", "QUARANTINED", "OLDEST")
		t.Fit(output.Shares{"AGGREGATE TYPE": 1})
		for _, k := range st.Kinds {
			oldest := ""
			if k.Oldest > 0 {
				oldest = output.Age(k.Oldest)
			}
			t.Row(k.AggregateType, k.Pending, k.Waiting, k.Quarantined, oldest)
		}
		if err := t.Flush(); err != nil {
			return err
		}
	}
	if st.AtLeast {
		fmt.Fprintln(w, "\ncounting stopped early: these are lower bounds")
	}
	return nil
}

func printOutboxStatus(w io.Writer, st *outboxstore.Status, slots []outboxstore.SlotStatus) error {
	if err := printKinds(w, st); err != nil {
		return err
	}
	fmt.Fprintln(w)
	switch {
	case len(st.Relays) == 0 && slices.ContainsFunc(slots, mayPublish):
		fmt.Fprintln(w, "no relay is running: nothing is being published, unless Debezium is reading a slot below")
		fmt.Fprintln(w, "with Debezium, events stay pending until semel check or semel outbox purge runs with -published-by")
	case len(st.Relays) == 0:
		fmt.Fprintln(w, "no relay is running: nothing is being published")
	default:
		t := output.NewTable(w, "RELAY", "SHARDS", "SINCE")
		for _, r := range st.Relays {
			t.Row(r.Name, r.Shards, output.Time(r.StartedAt))
		}
		if err := t.Flush(); err != nil {
			return err
		}
		if st.UnownedShards > 0 {
			fmt.Fprintf(w, "\n%d of 256 shards have no relay: their events are not being published\n", st.UnownedShards)
		}
	}
	if err := printSlots(w, slots); err != nil {
		return err
	}
	rows := ""
	if st.Rows >= 0 {
		rows = display.Count(st.Rows, "event") + " in total, "
	}
	fmt.Fprintf(w, "\n%s%s on disk\n", rows, display.Bytes(st.Bytes))
	return nil
}

func statusObject(st *outboxstore.Status) output.Object {
	kinds := make([]output.Object, 0, len(st.Kinds))
	for _, k := range st.Kinds {
		o := output.Object{"aggregate_type": k.AggregateType, "pending": k.Pending, "waiting": k.Waiting, "quarantined": k.Quarantined, "oldest_seconds": nil}
		if k.Oldest > 0 {
			o["oldest_seconds"] = k.Oldest.Truncate(time.Millisecond).Seconds()
		}
		kinds = append(kinds, o)
	}
	relays := make([]output.Object, 0, len(st.Relays))
	for _, r := range st.Relays {
		o := output.Object{"id": r.ID, "name": r.Name, "shards": r.Shards}
		o.PutTime("started_at", r.StartedAt)
		relays = append(relays, o)
	}
	out := output.Object{"aggregate_types": kinds, "at_least": st.AtLeast, "relays": relays, "unowned_shards": st.UnownedShards, "bytes": st.Bytes, "rows": nil}
	if st.Rows >= 0 {
		out["rows"] = st.Rows
	}
	return out
}

func printSlots(w io.Writer, slots []outboxstore.SlotStatus) error {
	if len(slots) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	t := output.NewTable(w, "SLOT", "STATE", "LAG", "LAG TIME", "WAL HELD", "UNTIL LIMIT")
	for _, s := range slots {
		lag, safe := "unknown", "no limit"
		if s.Lag >= 0 { // negative if the role may not read the outbox
			lag = output.Age(s.Lag)
		}
		if s.SafeBytes >= 0 {
			safe = display.Bytes(s.SafeBytes)
		}
		t.Row(s.Name, slotState(s), display.Bytes(s.LagBytes), lag, display.Bytes(s.HeldBytes), safe)
	}
	return t.Flush()
}

// mayPublish reports whether the slot could be that of Debezium. PostgreSQL does not record which tool reads
// a slot, so this only excludes temporary slots, and lost ones, which can never be read again.
func mayPublish(s outboxstore.SlotStatus) bool { return !s.Temporary && s.WALStatus != "lost" }

func slotState(s outboxstore.SlotStatus) string {
	switch {
	case s.WALStatus == "lost":
		return "lost"
	case s.Active:
		return "active"
	}
	return "inactive"
}

func slotObjects(slots []outboxstore.SlotStatus) []output.Object {
	objects := make([]output.Object, 0, len(slots))
	for _, s := range slots {
		o := output.Object{
			"name": s.Name, "state": slotState(s), "temporary": s.Temporary, "wal_status": s.WALStatus,
			"lag_bytes": s.LagBytes, "lag_seconds": nil, "held_bytes": s.HeldBytes, "safe_bytes": nil,
		}
		if s.Lag >= 0 {
			o["lag_seconds"] = s.Lag.Truncate(time.Millisecond).Seconds()
		}
		if s.SafeBytes >= 0 {
			o["safe_bytes"] = s.SafeBytes
		}
		objects = append(objects, o)
	}
	return objects
}
