package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/outbox"
)

// publisherFlags are the flags of the commands that can mark the events of a slot.
type publisherFlags struct {
	// slot is empty if relays publish the events.
	slot string

	wait age
	cfg  outbox.MarkConfig
}

func (c *invocation) publisherFlags() *publisherFlags {
	f := &publisherFlags{wait: age(3 * time.Minute)}
	c.flags.Func("published-by", "first mark the events that this replication `slot` of Debezium has confirmed; needs the relay privileges", func(slot string) error {
		if slot == "" { // probably an unset shell variable
			return errors.New("the slot name is empty")
		}
		f.slot = slot
		return nil
	})
	c.flags.StringVar(&f.cfg.Publication, "publication", "", "with -published-by: the `name` of the connector's publication (default the slot's name)")
	c.flags.Var(&f.wait, "slot-wait", "with -published-by: the longest `time` to wait for the slot's confirmation")
	c.flags.BoolVar(&f.cfg.Trust, "trust-slot", false, "with -published-by: also mark events from before the slot's start time; loses events that the connector never received")
	c.flags.BoolVar(&f.cfg.SinceConnect, "since-connect", false, "with -published-by: the start time is when the connector last connected; needs no superuser")
	return f
}

func (c *invocation) checkPublisher(f *publisherFlags) (err error) {
	needSlot := []string{"publication", "slot-wait", "trust-slot", "since-connect"}
	c.flags.Visit(func(given *flag.Flag) {
		if f.slot == "" && slices.Contains(needSlot, given.Name) {
			err = c.usage("-%s needs -published-by", given.Name)
		}
	})
	if err == nil && f.wait == 0 {
		return c.usage("-slot-wait must be more than 0")
	}
	f.cfg.Wait = time.Duration(f.wait)
	return err
}

func (c *invocation) markPublished(ctx context.Context, conn *pgx.Conn, f *publisherFlags) (marked int64, err error) {
	result, err := outbox.NewStore(c.schema).MarkPublished(ctx, conn, f.slot, f.cfg)
	if result.Older > 0 {
		fmt.Fprintf(c.stderr, "not marked: %s from before the slot's start time; see -trust-slot, or docs/outbox.md to publish them in order\n", display.Count(result.Older, "event"))
	}
	return result.Marked, err
}

func (c *invocation) printSlots(slots []outbox.SlotStatus) error {
	if len(slots) == 0 {
		return nil
	}
	fmt.Fprintln(c.stdout)
	t := newTable(c.stdout, "SLOT", "STATE", "LAG", "LAG TIME", "WAL HELD", "UNTIL LIMIT")
	for _, s := range slots {
		lag, safe := "unknown", "no limit"
		if s.Lag >= 0 {
			lag = ageText(s.Lag)
		}
		if s.SafeBytes >= 0 {
			safe = display.Bytes(s.SafeBytes)
		}
		t.row(s.Name, slotState(s), display.Bytes(s.LagBytes), lag, display.Bytes(s.HeldBytes), safe)
	}
	return t.flush()
}

// mayPublish reports whether Debezium could read the slot. PostgreSQL does not record which tool does.
func mayPublish(s outbox.SlotStatus) bool { return !s.Temporary && s.WALStatus != "lost" }

func slotState(s outbox.SlotStatus) string {
	switch {
	case s.WALStatus == "lost":
		return "lost"
	case s.Active:
		return "active"
	}
	return "inactive"
}

func slotObjects(slots []outbox.SlotStatus) []object {
	objects := make([]object, 0, len(slots))
	for _, s := range slots {
		o := object{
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
