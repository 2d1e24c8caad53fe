-- The ids of $2 events with aggregate id $1, and of $2 with correlation id $1. With the aggregate type $3,
-- only those of that aggregate. Among the last $4 of each kind, the failed and the discarded events come
-- first, then the pending ones. The search is complete.
-- Locks: nothing. Index: the optional outbox_aggregateid_idx and outbox_correlation_id_idx.
SELECT
    ARRAY(
        SELECT id::text
        FROM (
            SELECT id, seq, published_at, coalesce(discarded_at, quarantined_at, next_attempt_at) AS troubled_at
            FROM semel.outbox
            WHERE aggregateid = $1::text AND $3::text IN ('', aggregatetype)
            ORDER BY seq DESC
            LIMIT $4::int
        ) AS o
        ORDER BY published_at IS NOT NULL, published_at IS NULL AND troubled_at IS NULL, seq DESC
        LIMIT $2::int
    ) || ARRAY(
        SELECT id::text
        FROM (
            SELECT id, seq, published_at, coalesce(discarded_at, quarantined_at, next_attempt_at) AS troubled_at
            FROM semel.outbox
            WHERE correlation_id = $1 AND $3 = ''
            ORDER BY seq DESC
            LIMIT $4
        ) AS o
        ORDER BY published_at IS NOT NULL, published_at IS NULL AND troubled_at IS NULL, seq DESC
        LIMIT $2
    ),
    false
