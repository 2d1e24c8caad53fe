-- Describes the unpublished events of each state, among $1 pending and $1 blocking events. Free
-- events are the pending ones that wait behind no other.
-- A window finds the free events, because a join could compare each pair under stale statistics.
-- Locks: nothing. Index: outbox_ready_idx, outbox_blocked_idx, outbox_pkey.
WITH scanned AS MATERIALIZED (
    /* states/unpublished.sql */
), placed AS (
    SELECT
        l.id, l.created_at, l.entered_at, l.state,
        bool_or(l.state <> 'pending') OVER (PARTITION BY l.aggregatetype COLLATE "C", l.aggregateid COLLATE "C" ORDER BY l.seq) AS is_held
    FROM scanned AS l
), counted AS (
    SELECT
        s.state, count(*) AS n,
        min(p.created_at) FILTER (WHERE isfinite(p.created_at)) AS oldest, min(p.entered_at) FILTER (WHERE isfinite(p.entered_at)) AS since
    FROM placed AS p
    CROSS JOIN LATERAL (SELECT p.state UNION ALL SELECT 'free' WHERE NOT p.is_held) AS s (state)
    GROUP BY s.state
)
SELECT
    c.state, c.n,
    (SELECT count(*) FROM scanned AS l WHERE (l.state = 'pending') = (c.state IN ('pending', 'free'))) >= $1::bigint,
    timestamptz_send(c.oldest), timestamptz_send(c.since),
    coalesce((
        SELECT left(o.last_error, 1000)
        FROM semel.outbox AS o
        WHERE o.id = (SELECT l.id FROM scanned AS l WHERE l.state = c.state ORDER BY l.entered_at, l.seq LIMIT 1)
    ), '')
FROM counted AS c
