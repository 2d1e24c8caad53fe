package main

import (
	"context"
	"fmt"
	"time"

	"github.com/semel-go/semel/schema"
)

// backlogSQL counts the unpublished events, and returns the age of the oldest. It reads the table, because
// only these conditions fit its two partial indexes. The view events would scan all published events too.
const backlogSQL = `
	SELECT count(*), greatest(clock_timestamp() - min(created_at), '0')
	FROM (
		SELECT created_at FROM semel.outbox
		WHERE published_at IS NULL AND discarded_at IS NULL AND next_attempt_at IS NULL AND quarantined_at IS NULL
		UNION ALL
		SELECT created_at FROM semel.outbox
		WHERE published_at IS NULL AND discarded_at IS NULL AND (next_attempt_at IS NOT NULL OR quarantined_at IS NOT NULL)
	) AS unpublished`

// snapshot is the progress at one instant.
type snapshot struct {
	at    time.Time
	stats childStats

	// unpublished counts events that are not marked as published. lag is the age of the oldest.
	unpublished int64
	lag         time.Duration
}

// sent counts events that are marked as published.
func (s snapshot) sent() int64 { return max(0, s.stats.Postings*eventsPerPosting-s.unpublished) }

func (r *run) snapshot(ctx context.Context) (snapshot, error) {
	s := snapshot{at: time.Now(), stats: r.collector.sum()} // read first, so that the backlog includes all counted postings
	err := r.Pool.QueryRow(ctx, schema.Qualify(backlogSQL, r.Schema)).Scan(&s.unpublished, &s.lag)
	return s, err
}

// progress returns the status line. It is called several times a second; the
// rates cover the last second.
func (r *run) progress(ctx context.Context) (string, error) {
	now, err := r.snapshot(ctx)
	switch {
	case err != nil:
		return "", err
	case now.stats.Began.IsZero():
		return "waiting for the relays to acquire their leases", nil
	case r.snapshots == nil:
		r.snapshots = []snapshot{{at: now.stats.Began}}
	}
	r.snapshots = append(r.snapshots, now)
	for len(r.snapshots) > 2 && now.at.Sub(r.snapshots[1].at) >= time.Second {
		r.snapshots = r.snapshots[1:]
	}
	before := r.snapshots[0]
	seconds := now.at.Sub(before.at).Seconds()
	return fmt.Sprintf("init %5d  send_success %7d  send_fail %d  lag %4d ms  rate %5.0f/s  (%.0f transactions/s; %d postings wait to be booked)",
		now.unpublished, now.sent(), now.stats.Failed, now.lag.Milliseconds(), float64(now.sent()-before.sent())/seconds,
		float64(now.stats.Transactions-before.stats.Transactions)/seconds, now.stats.Waiting), nil
}

// published reports whether all events are published.
func (r *run) published(ctx context.Context) (bool, error) {
	s, err := r.snapshot(ctx)
	return s.unpublished == 0, err
}
