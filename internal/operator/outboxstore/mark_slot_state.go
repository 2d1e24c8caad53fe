package outboxstore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/postgres/pgscan"
)

// [Store.MarkPublished] takes a replication slot's confirmed position as proof that the slot's
// reader, such as Debezium, has published the earlier events. That holds only if the slot and its
// publication were in place when those events were written. This file checks that, and waits for
// the confirmation.

// slotInspectEvery is the delay between two inspections of the slot. The slot's start time comes from the
// server's statistics, which in PostgreSQL 14 may be 500 ms old. The delay is longer, so that the next
// inspection sees a change.
const slotInspectEvery = 600 * time.Millisecond

// replaceSlot is the remedy for a slot that lacks events. A reader that ran meanwhile
// would publish later events before the missing ones.
const replaceSlot = "stop the reader, delete its offsets, create the slot again, " +
	"and publish the pending events with a relay before the reader starts"

// slotState is the state of a slot, its publication and the server at one moment.
type slotState struct {
	// found reports that this database has a permanent logical slot of that name.
	found bool

	// lost reports that the server has removed WAL that the slot needs.
	lost bool

	// confirmed is the WAL position that the slot's reader has confirmed.
	confirmed int64

	// start is a time since which the slot has existed. It is invalid if unknown.
	start pgtype.Timestamptz

	// publication holds the ids of the transactions that last changed the publication.
	// It is empty unless the publication sends all inserts into the outbox.
	publication string

	// relayRuns reports that a relay of this outbox is alive.
	relayRuns bool

	// now is the time by the database's clock.
	now pgtype.Timestamptz

	// position is the end of the WAL, including asynchronous commits.
	position int64
}

// changedSince reports whether the start time or the publication differs from an
// earlier state. The slot may then lack events that were pending at that time.
func (s slotState) changedSince(earlier slotState) bool {
	sameStart := s.start.Valid == earlier.start.Valid && s.start.Time.Equal(earlier.start.Time)
	return !sameStart || s.publication != earlier.publication
}

// inspect returns an error unless the slot's position can prove that events were published.
func (m *slotMarking) inspect(ctx context.Context) (s slotState, err error) {
	targets := []any{
		&s.found, &s.lost, &s.confirmed, pgscan.Time(&s.start),
		&s.publication, &s.relayRuns, pgscan.Time(&s.now), &s.position,
	}
	err = pgscan.Into(ctx, m.db, targets, m.store.sql("mark_slot_state"), m.store.schema, m.slot, m.cfg.Publication, m.cfg.SinceConnect)
	switch {
	case err != nil:
		return s, err
	case !s.found:
		return s, errors.New("this database has no permanent logical slot of that name")
	case s.lost:
		return s, errors.New("the slot is lost: " + replaceSlot)
	case s.confirmed > s.position:
		// The server skips every commit before the confirmed position.
		return s, errors.New("the slot has confirmed a position after the end of the WAL, so its reader skips events: " + replaceSlot)
	case s.publication == "":
		return s, fmt.Errorf("publication %q does not exist, does not list the outbox, or omits some of its inserts", m.cfg.Publication)
	case s.relayRuns:
		return s, errors.New("a relay is running and marks the events itself: stop it first")
	case !s.start.Valid && !m.cfg.Trust:
		return s, m.noStartError()
	}
	return s, nil
}

// noStartError tells the operator how to give the slot a start time. Its statement
// skips a slot that is being created, because that slot never sends the commits
// made meanwhile.
//
// The name needs no quoting: an existing slot has only letters, digits and
// underscores in its name.
func (m *slotMarking) noStartError() error {
	if m.cfg.SinceConnect {
		return errors.New("the slot has no start time, because no reader streams it or this role cannot see the reader's session: " +
			"start the reader, and use its role or run GRANT pg_read_all_stats for this one")
	}
	return fmt.Errorf("the slot has no start time, because it is new or the server crashed or failed over: "+
		"run SELECT pg_stat_reset_replication_slot('%[1]s') FROM pg_replication_slots "+
		"WHERE slot_name = '%[1]s' AND confirmed_flush_lsn IS NOT NULL; "+
		"docs/guides/debezium.md has the steps for older events, and for a server without a superuser", m.slot)
}

// await returns when the slot has confirmed a position after all commits so far. An equal position
// is no proof, because a new slot has it while its reader is still taking the initial snapshot.
//
// If the slot is dropped and created again, it also has a later position. Its start time reveals
// that, but PostgreSQL does not return the two values atomically. So await inspects the slot once
// more after the confirmation.
func (m *slotMarking) await(ctx context.Context, first slotState) error {
	began := time.Now()

	// target is the end of the WAL at the first inspection of the loop. It is -1 until then.
	target, passed := int64(-1), false
	for {
		s, err := m.inspect(ctx)
		switch {
		case err != nil:
			return err
		case s.changedSince(first):
			return errors.New("the slot or its publication changed during the wait: try again")
		case passed:
			return nil
		case target < 0:
			target = s.position
		}
		passed = s.confirmed > target
		if !passed && time.Since(began) >= m.cfg.Wait {
			return fmt.Errorf("%w within %s: check that its reader is running and has a heartbeat", ErrSlotBehind, m.cfg.Wait)
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(slotInspectEvery):
		}
	}
}
