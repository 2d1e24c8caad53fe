-- Reads a page of the blocking events in a shard range, after position ($5,
-- $6). An event blocks if it waits for a retry or, with $4, is quarantined. The
-- earliest event of an aggregate comes first. A manually parked event may have
-- an infinite time. The aggregate types in $7 are left out.
-- Locks: nothing. Index: outbox_blocked_idx.
SELECT
    o.aggregatetype, o.aggregateid, o.shard, o.seq, o.id, o.lease_attempts, coalesce(o.lease_epoch, 0), o.quarantined_at IS NOT NULL,
    coalesce(least(greatest(extract(epoch FROM o.next_attempt_at) - extract(epoch FROM clock_timestamp()), 0), 1e8), 0)
FROM semel.outbox AS o
WHERE o.shard BETWEEN $1 AND $2
  AND o.published_at IS NULL
  AND o.discarded_at IS NULL
  AND (o.next_attempt_at IS NOT NULL OR o.quarantined_at IS NOT NULL)
  AND ($4 OR o.quarantined_at IS NULL)
  AND (o.shard, o.seq) > ($5::smallint, $6::bigint)
  AND o.aggregatetype <> ALL ($7::text[])
ORDER BY o.shard, o.seq
LIMIT $3
