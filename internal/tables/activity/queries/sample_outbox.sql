-- Records the unpublished events of each aggregate type for this minute, unless they are
-- recorded. It counts at most $1 ready and $1 blocking events, and keeps the 100 largest
-- types. $2 is the retention in microseconds.
-- Locks: the new rows. Index: outbox_ready_idx, outbox_blocked_idx.
INSERT INTO semel.activity_outbox (minute, keep_until, aggregatetype, waiting)
SELECT date_trunc('minute', now()), now() + $2::bigint * interval '1 microsecond', left(o.aggregatetype, 255), count(*)
FROM (
    (
        SELECT p.aggregatetype
        FROM semel.outbox AS p
        WHERE p.published_at IS NULL
            AND p.next_attempt_at IS NULL
            AND p.quarantined_at IS NULL
            AND p.discarded_at IS NULL
        ORDER BY p.seq
        LIMIT $1::int
    )
    UNION ALL
    (
        SELECT h.aggregatetype
        FROM semel.outbox AS h
        WHERE h.published_at IS NULL
            AND h.discarded_at IS NULL
            AND (h.next_attempt_at IS NOT NULL OR h.quarantined_at IS NOT NULL)
        ORDER BY h.shard, h.seq
        LIMIT $1::int
    )
) AS o
WHERE NOT EXISTS (
    SELECT
    FROM semel.activity_outbox AS s
    WHERE s.minute = date_trunc('minute', now())
)
GROUP BY 3
ORDER BY 4 DESC, 3
LIMIT 100
ON CONFLICT (minute, aggregatetype) DO NOTHING
