package relay

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/outbox/internal/lease"
)

// This file is the part of the [recorder] that marks events as published, after the broker has confirmed
// them. The statement changes a row only if the event's grant is still valid: the relay owns the lease
// of the event's shard, under the same epoch as when it read the event. See package lease.

// recordConfirmed marks the confirmed events among the results as published, normally in one
// statement. One locked or rejected row fails that whole statement, which is called a refusal. The events
// of the statement then go to [recorder.markAfterRefusal], so that this row does not delay the others. An
// event of an earlier refusal goes there directly, because it could fail the common statement again.
func (r *recorder) recordConfirmed(ctx context.Context, results []result) error {
	together := make([]*event, 0, len(results))
	var refusedBefore []*event
	for _, res := range results {
		switch {
		case res.err != nil:
		case res.event.wasRefused:
			refusedBefore = append(refusedBefore, res.event)
		default:
			together = append(together, res.event)
		}
	}
	unmarked, err := r.markPublished(ctx, together)
	if err != nil && !isRefusal(err) {
		return err
	}
	return r.markAfterRefusal(ctx, append(refusedBefore, unmarked...))
}

// markPublished marks or deletes the rows of confirmed events, and finishes the events. After
// an error it returns those that are left.
func (r *recorder) markPublished(ctx context.Context, events []*event) (left []*event, err error) {
	for len(events) > 0 {
		n, grants := underOneEpoch(events)
		if err := r.markRows(ctx, events[:n], grants); err != nil {
			return events, fmt.Errorf("record %d published events: %w", n, err)
		}
		r.finishPublished(events[:n])
		events = events[n:]
	}
	return nil, nil
}

// underOneEpoch returns how many of the first events one statement can mark, and their grants. The
// statement takes one epoch for each lease. So it can mark all events, unless the relay lost a
// lease and acquired it again between reading two of them.
func underOneEpoch(events []*event) (n int, grants *lease.Grants) {
	grants = &lease.Grants{}
	for n < len(events) && grants.Add(events[n].grant) {
		n++
	}
	return n, grants
}

// markRows changes the rows whose grants are still valid, in one round trip.
//
// After a few runs, PostgreSQL caches a generic plan for a prepared statement.
// A plan made for an empty outbox scans the whole table until the next ANALYZE.
// With a backlog of 100,000, such a plan takes 10 s to record 1,000 events. So
// force_index.sql disables sequential scans first.
func (r *recorder) markRows(ctx context.Context, events []*event, grants *lease.Grants) error {
	ctx, cancel := context.WithTimeout(ctx, r.cfg.StatementTimeout)
	defer cancel()
	sql := r.sql("mark_published")
	if r.cfg.Delete {
		sql = r.sql("delete_published")
	}
	var stale int64 // stale counts the events whose rows the statement has not changed.
	b := &pgx.Batch{}
	b.Queue(r.sql("force_index"))
	b.Queue(sql, eventIDs(events), grants.Leases().FirstShards(), grants.Epochs(), r.owner).Exec(func(tag pgconn.CommandTag) error {
		stale = int64(len(events)) - tag.RowsAffected()
		return nil
	})
	if err := r.db.write(ctx, b); err != nil {
		return err
	}
	if stale > 0 {
		r.counters.stale.Add(stale)
		r.log.WarnContext(ctx, "relay published stale events: its lease had expired, or they were already published or discarded; consumers may get duplicates with the same ids",
			slog.Int64("events", stale))
	}
	return nil
}

// finishPublished counts published events, and lets the reader forget them. If an event had failed
// before, it has blocked the later events of its aggregate. That block is released.
func (r *recorder) finishPublished(events []*event) {
	r.counters.addSent(events)
	s := r.state
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range events {
		s.finish(e)
		if e.retry {
			s.blocked.Release(e.ref())
		}
	}
}

// eventIDs returns pointers, which pgx encodes directly. It converts other types through text.
func eventIDs(events []*event) []*pgtype.UUID {
	ids := make([]*pgtype.UUID, len(events))
	for i, e := range events {
		ids[i] = &e.id
	}
	return ids
}
