package doctor

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/commitlog"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/schema"
)

const slotCheck = "slot"

// Slots checks the logical replication slots that may read the outbox, or may have
// read it. It returns no finding without a slot, because most outboxes have none.
func Slots(ctx context.Context, db DB, schemaName string) []Finding {
	slots, err := outboxstore.New(schemaName).Slots(ctx, db)
	if err != nil {
		return []Finding{QueryFailed(slotCheck, "", err)}
	}
	findings := make([]Finding, 0, len(slots))
	served := make([]string, 0, len(slots))
	for _, slot := range slots {
		findings, served = append(findings, Slot(slot)), append(served, slot.Name)
	}
	return append(findings, unservedSlots(ctx, db, schemaName, served)...)
}

// unservedSlots reports the slots that seem to have lost their publication, the list of tables whose changes
// a slot sends. It skips the slots in served, which [Slots] has already checked.
func unservedSlots(ctx context.Context, db DB, schemaName string, served []string) []Finding {
	sql := sqlfiles.Load(queryFiles, schemaName)
	publication := commitlog.Publication(cmp.Or(schemaName, schema.Default))
	names, err := pgscan.All(ctx, db, pgx.RowTo[string], sql("slots_unserved"), served, publication)
	if err != nil {
		return []Finding{QueryFailed(slotCheck, "", fmt.Errorf("find slots without a publication: %w", err))}
	}
	findings := make([]Finding, 0, len(names))
	for _, name := range names {
		findings = append(findings, Finding{
			Check: slotCheck, Object: name, Level: Warning,
			Found: "its publication is missing or omits the outbox",
			Why:   "the slot sends no events, and the server keeps WAL for it until its reader confirms",
			Do: "ignore this if another tool reads the slot; if Debezium publishes the outbox, follow docs/guides/debezium.md to set it up again; " +
				"if the slot is unused, run " + dropSlot(name),
		})
	}
	return findings
}

func dropSlot(name string) string { return fmt.Sprintf("SELECT pg_drop_replication_slot('%s')", name) }

// Slot reports the worst condition of one slot. The server cannot report its free
// disk space, so max_wal_size stands for the space that was planned for WAL.
// [outboxstore.SlotStatus] explains the values of WALStatus.
func Slot(s outboxstore.SlotStatus) Finding {
	const (
		fills   = "the server keeps all WAL for the slot, and stops when its disk is full"
		expires = "at max_slot_wal_keep_size the slot is lost, and its reader misses events"
		limit   = "set max_slot_wal_keep_size below the free disk space"
		resume  = "check that its reader is running and has a heartbeat"
	)
	drop := dropSlot(s.Name)
	remedy := resume + "; if the slot is unused, run " + drop
	limited := s.SafeBytes >= 0 // max_slot_wal_keep_size is set

	f := Finding{Check: slotCheck, Object: s.Name, Level: OK, Found: describeSlot(s)}
	switch {
	case s.WALStatus == "lost" && s.Temporary:
		f.Level, f.Why, f.Do = Warning, "its reader needs a new slot", "restart the reader if the slot remains"
	case s.WALStatus == "lost":
		f.Level, f.Why = Problem, "its reader receives no more changes; if it publishes the outbox, the events stay pending"
		f.Do = "run " + drop + "; for Debezium, follow docs/guides/debezium.md to create it again and publish the pending events"
	case s.WALStatus == "unreserved" || s.SafeBytes == 0:
		f.Level, f.Why, f.Do = Problem, expires, "raise max_slot_wal_keep_size if the disk has room, and "+remedy
	case s.WALStatus == "extended" && !limited:
		f.Level, f.Why, f.Do = Problem, fills, limit+", and "+remedy
	case limited && s.HeldBytes > s.SafeBytes: // the slot has used over half of the limit
		f.Level, f.Why, f.Do = Warning, expires, remedy
	case s.WALStatus == "extended":
		f.Level, f.Why, f.Do = Warning, "the WAL grows until it reaches max_slot_wal_keep_size", "check the free disk space, and "+remedy
	case !s.Active && limited:
		f.Level, f.Why, f.Do = Warning, expires, remedy
	case !s.Active:
		f.Level, f.Why, f.Do = Warning, fills, limit+", and "+remedy
	case !limited && !s.Temporary:
		f.Level, f.Why, f.Do = Warning, "if its reader stops, "+fills, limit
	}
	return f
}

func describeSlot(s outboxstore.SlotStatus) string {
	if s.WALStatus == "lost" {
		return "it is lost: the server has invalidated it"
	}
	text := "it is inactive"
	if s.Active {
		text = "it is active"
	}
	text += ", is lagging by " + display.Bytes(s.LagBytes)
	if s.Lag >= 0 {
		text += " and " + Span(s.Lag.Truncate(time.Second))
	}
	text += ", and holds " + display.Bytes(s.HeldBytes) + " of WAL"
	if s.WALStatus == "extended" {
		text += ", more than max_wal_size"
	}
	if s.SafeBytes < 0 {
		return text + "; max_slot_wal_keep_size is not set"
	}
	return text + "; " + display.Bytes(s.SafeBytes) + " remain until max_slot_wal_keep_size"
}
