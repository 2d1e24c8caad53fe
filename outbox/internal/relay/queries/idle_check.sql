-- Returns the last assigned seq, and whether any event is ready or blocks its aggregate.
-- With min, the planner uses the indexes even if its statistics expect many such events.
-- Locks: nothing. Index: outbox_ready_idx, outbox_blocked_idx.
SELECT
    CASE WHEN s.is_called THEN s.last_value ELSE s.last_value - 1 END,
    (
        SELECT min(o.seq)
        FROM semel.outbox AS o
        WHERE o.published_at IS NULL
          AND o.next_attempt_at IS NULL
          AND o.quarantined_at IS NULL
          AND o.discarded_at IS NULL
    ) IS NOT NULL OR (
        SELECT min(o.shard)
        FROM semel.outbox AS o
        WHERE o.published_at IS NULL
          AND o.discarded_at IS NULL
          AND (o.next_attempt_at IS NOT NULL OR o.quarantined_at IS NOT NULL)
    ) IS NOT NULL
FROM semel.outbox_seq_seq AS s
