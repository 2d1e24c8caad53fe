-- Describes the unpublished events of each state, among $1 pending and $1 blocking events. Free
-- events are the pending ones that wait behind no other. Each row repeats the number of live relays.
-- A window finds the free events, because a join could compare each pair under stale statistics.
-- Locks: nothing. Index: outbox_ready_idx, outbox_blocked_idx, outbox_pkey.
WITH looked AS MATERIALIZED (
    (
        SELECT p.id, p.seq, p.aggregatetype, p.aggregateid, p.created_at, p.created_at AS since, 'pending' AS state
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
            CASE WHEN h.quarantined_at IS NULL THEN 'failing' ELSE 'quarantined' END
        FROM semel.outbox AS h
        WHERE h.published_at IS NULL
            AND h.discarded_at IS NULL
            AND (h.next_attempt_at IS NOT NULL OR h.quarantined_at IS NOT NULL)
        ORDER BY h.shard, h.seq
        LIMIT $1::bigint
    )
), placed AS (
    SELECT
        l.id, l.created_at, l.since, l.state,
        bool_or(l.state <> 'pending') OVER (PARTITION BY l.aggregatetype COLLATE "C", l.aggregateid COLLATE "C" ORDER BY l.seq) AS is_held
    FROM looked AS l
), counted AS (
    SELECT
        s.state, count(*) AS n,
        min(p.created_at) FILTER (WHERE isfinite(p.created_at)) AS oldest, min(p.since) FILTER (WHERE isfinite(p.since)) AS since
    FROM placed AS p
    CROSS JOIN LATERAL (SELECT p.state UNION ALL SELECT 'free' WHERE NOT p.is_held) AS s (state)
    GROUP BY s.state
)
SELECT
    c.state, c.n,
    (SELECT count(*) FROM looked AS l WHERE (l.state = 'pending') = (c.state IN ('pending', 'free'))) >= $1::bigint,
    timestamptz_send(c.oldest), timestamptz_send(c.since),
    coalesce((
        SELECT left(o.last_error, 1000)
        FROM semel.outbox AS o
        WHERE o.id = (SELECT l.id FROM looked AS l WHERE l.state = c.state ORDER BY l.since, l.seq LIMIT 1)
    ), ''),
    (SELECT count(*) FROM semel.relays AS r WHERE r.alive_until > clock_timestamp())
FROM counted AS c
