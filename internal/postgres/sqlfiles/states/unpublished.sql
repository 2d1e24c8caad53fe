-- The unpublished events with their states: at most $1 pending ones, and $1 that block their
-- aggregates. The column entered_at says when an event got its state.
-- Index: outbox_ready_idx, outbox_blocked_idx.
(
    SELECT p.id, p.seq, p.aggregatetype, p.aggregateid, p.created_at, p.created_at AS entered_at, 'pending' AS state
    FROM semel.outbox AS p
    WHERE p.published_at IS NULL
        AND p.next_attempt_at IS NULL
        AND p.quarantined_at IS NULL
        AND p.discarded_at IS NULL
    ORDER BY p.seq
    LIMIT $1::bigint
)
UNION ALL
(
    SELECT
        h.id, h.seq, h.aggregatetype, h.aggregateid, h.created_at, coalesce(h.quarantined_at, h.first_failed_at, h.created_at),
        CASE WHEN h.quarantined_at IS NULL THEN 'waiting' ELSE 'quarantined' END
    FROM semel.outbox AS h
    WHERE h.published_at IS NULL
        AND h.discarded_at IS NULL
        AND (h.next_attempt_at IS NOT NULL OR h.quarantined_at IS NOT NULL)
    ORDER BY h.shard, h.seq
    LIMIT $1::bigint
)
