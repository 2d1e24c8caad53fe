-- Counts at most $1 pending and $1 blocking events, and finds the oldest of each state.
-- The oldest pending event is among the first by seq. Infinite times are excluded.
-- Locks: nothing. Index: outbox_ready_idx, outbox_blocked_idx.
WITH pending AS NOT MATERIALIZED (
    SELECT o.seq, o.created_at
    FROM semel.outbox AS o
    WHERE o.published_at IS NULL
        AND o.next_attempt_at IS NULL
        AND o.quarantined_at IS NULL
        AND o.discarded_at IS NULL
), blocking AS (
    SELECT CASE WHEN o.quarantined_at IS NULL THEN 'waiting' ELSE 'quarantined' END AS state, o.created_at
    FROM semel.outbox AS o
    WHERE o.published_at IS NULL
        AND o.discarded_at IS NULL
        AND (o.next_attempt_at IS NOT NULL OR o.quarantined_at IS NOT NULL)
    ORDER BY o.shard, o.seq
    LIMIT $1
), states AS (
    SELECT 'pending' AS state, count(*) AS n, count(*) >= $1 AS truncated,
        (SELECT min(p.created_at) FROM (SELECT created_at FROM pending ORDER BY seq LIMIT 100) AS p WHERE isfinite(p.created_at)) AS oldest
    FROM (SELECT FROM pending ORDER BY seq LIMIT $1) AS counted
    UNION ALL
    SELECT s.state, count(b.state), sum(count(b.state)) OVER () >= $1, min(b.created_at) FILTER (WHERE isfinite(b.created_at))
    FROM (VALUES ('waiting'), ('quarantined')) AS s (state)
    LEFT JOIN blocking AS b ON b.state = s.state
    GROUP BY s.state
)
SELECT f.figure, '', s.state, f.value, s.truncated
FROM states AS s
CROSS JOIN LATERAL (
    VALUES
        ('events', s.n::float8),
        ('event_age', greatest(extract(epoch FROM now()) - extract(epoch FROM s.oldest), 0)::float8)
) AS f (figure, value)
