-- The ids of at most $2 events with aggregate id or correlation id $1, and whether the
-- search is partial. It reads the $3 highest ids, and $4 ready and $4 blocking events.
-- Locks: nothing. Index: outbox_pkey, outbox_ready_idx, outbox_blocked_idx.
WITH searched AS MATERIALIZED (
    (
        SELECT id, seq, $1::text IN (aggregateid, correlation_id) AS matches, true AS recent
        FROM semel.outbox
        ORDER BY id DESC
        LIMIT $3::int
    )
    UNION ALL
    (
        SELECT id, seq, $1::text IN (aggregateid, correlation_id), false
        FROM semel.outbox
        WHERE published_at IS NULL
            AND next_attempt_at IS NULL
            AND quarantined_at IS NULL
            AND discarded_at IS NULL
        ORDER BY seq
        LIMIT $4::int
    )
    UNION ALL
    (
        SELECT id, seq, $1::text IN (aggregateid, correlation_id), false
        FROM semel.outbox
        WHERE published_at IS NULL
            AND discarded_at IS NULL
            AND (next_attempt_at IS NOT NULL OR quarantined_at IS NOT NULL)
        ORDER BY shard, seq
        LIMIT $4::int
    )
)
SELECT
    ARRAY(SELECT id::text FROM searched WHERE matches GROUP BY id, seq ORDER BY seq DESC LIMIT $2::int),
    (SELECT count(*) FROM searched WHERE recent) >= $3::int
