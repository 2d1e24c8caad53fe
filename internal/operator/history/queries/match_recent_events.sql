-- The ids of at most $2 events with aggregate id or correlation id $1, and whether the
-- search is partial. It reads the $4 highest ids, and $5 ready and $5 blocking events.
-- With the aggregate type $3, only that aggregate matches. The order is that of match_events.sql.
-- Locks: nothing. Index: outbox_pkey, outbox_ready_idx, outbox_blocked_idx.
WITH searched AS MATERIALIZED (
    (
        SELECT id, seq, aggregatetype, aggregateid, correlation_id, true AS recent,
            CASE WHEN published_at IS NOT NULL THEN 3 WHEN coalesce(discarded_at, quarantined_at, next_attempt_at) IS NULL THEN 2 ELSE 1 END AS rank
        FROM semel.outbox
        ORDER BY id DESC
        LIMIT $4::int
    )
    UNION ALL
    (
        SELECT id, seq, aggregatetype, aggregateid, correlation_id, false, 2
        FROM semel.outbox
        WHERE published_at IS NULL
            AND next_attempt_at IS NULL
            AND quarantined_at IS NULL
            AND discarded_at IS NULL
        ORDER BY seq
        LIMIT $5::int
    )
    UNION ALL
    (
        SELECT id, seq, aggregatetype, aggregateid, correlation_id, false, 1
        FROM semel.outbox
        WHERE published_at IS NULL
            AND discarded_at IS NULL
            AND (next_attempt_at IS NOT NULL OR quarantined_at IS NOT NULL)
        ORDER BY shard, seq
        LIMIT $5::int
    )
)
SELECT
    ARRAY(
        SELECT id::text
        FROM searched
        WHERE CASE WHEN $3::text = '' THEN $1::text IN (aggregateid, correlation_id) ELSE aggregatetype = $3 AND aggregateid = $1 END
        GROUP BY id, seq, rank
        ORDER BY rank, seq DESC
        LIMIT $2::int
    ),
    (SELECT count(*) FROM searched WHERE recent) >= $4::int
