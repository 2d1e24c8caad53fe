-- The newest event up to seq $1 that a relay may publish now, or 0. Events behind a failed
-- event of their aggregate do not count. With $2, a quarantined event blocks too.
-- Locks: nothing. Indexes: outbox_ready_idx, outbox_blocked_idx.
SELECT coalesce((
    SELECT o.seq
    FROM semel.outbox AS o
    WHERE o.seq <= $1
      AND o.published_at IS NULL
      AND o.next_attempt_at IS NULL
      AND o.quarantined_at IS NULL
      AND o.discarded_at IS NULL
      AND NOT EXISTS (
          SELECT
          FROM semel.outbox AS b
          WHERE b.shard = o.shard
            AND b.seq < o.seq
            AND b.aggregatetype = o.aggregatetype
            AND b.aggregateid = o.aggregateid
            AND b.published_at IS NULL
            AND b.discarded_at IS NULL
            AND (b.next_attempt_at IS NOT NULL OR b.quarantined_at IS NOT NULL)
            AND ($2 OR b.quarantined_at IS NULL)
      )
    ORDER BY o.seq DESC
    LIMIT 1
), 0)
