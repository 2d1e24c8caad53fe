-- Records the unpublished events of each aggregate type for this minute, unless they are
-- recorded. It counts at most $1 ready and $1 blocking events, and keeps the 100 largest
-- types. $2 is the retention in microseconds.
-- Locks: the new rows. Index: outbox_ready_idx, outbox_blocked_idx.
INSERT INTO semel.activity_outbox (minute, keep_until, aggregatetype, waiting)
SELECT date_trunc('minute', now()), now() + $2::bigint * interval '1 microsecond', left(o.aggregatetype, 255), count(*)
FROM (/* states/unpublished.sql */) AS o
WHERE NOT EXISTS (
    SELECT
    FROM semel.activity_outbox AS s
    WHERE s.minute = date_trunc('minute', now())
)
GROUP BY 3
ORDER BY 4 DESC, 3
LIMIT 100
ON CONFLICT (minute, aggregatetype) DO NOTHING
