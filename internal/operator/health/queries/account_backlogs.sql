-- The first $3 backlogs of consumer $1 by name, each with its size and its longest wait, the oldest first.
-- The scan skips from backlog to backlog, and reads each from its front. A backlog may use half of the rest
-- of $2 rows, and always 10, so a long one hides no other.
-- The messages behind their keys get half of $2 too.
-- If only one message of a backlog is not behind its key, the last two columns have its seq and its id.
-- Locks: nothing. Index: inbox_messages_line_idx, inbox_messages_behind_idx, inbox_messages_line_key_idx.
WITH RECURSIVE walk (number, breaker, n, since, is_cut, rows_left, next) AS (
    SELECT 0, NULL::text, 0::bigint, NULL::timestamptz, false, $2::bigint, (
        SELECT i.waits_for
        FROM semel.inbox_messages AS i
        WHERE i.consumer_id = $1::int AND i.waits_for IS NOT NULL AND i.ready_at IS NOT NULL
        ORDER BY i.waits_for
        LIMIT 1
    )
    UNION ALL
    SELECT w.number + 1, w.next, counted.n, counted.since, counted.n = share.n, w.rows_left - counted.n, (
        SELECT i.waits_for
        FROM semel.inbox_messages AS i
        WHERE i.consumer_id = $1 AND i.waits_for > w.next AND i.ready_at IS NOT NULL
        ORDER BY i.waits_for
        LIMIT 1
    )
    FROM walk AS w
    CROSS JOIN LATERAL (SELECT greatest(w.rows_left / 2, 10) AS n) AS share
    CROSS JOIN LATERAL (
        SELECT count(*) AS n, min(front.since) AS since
        FROM (
            SELECT coalesce(i.waits_since, i.stored_at) AS since
            FROM semel.inbox_messages AS i
            WHERE i.consumer_id = $1 AND i.waits_for = w.next AND i.ready_at IS NOT NULL
            ORDER BY i.waits_until, i.seq
            LIMIT share.n
        ) AS front
    ) AS counted
    WHERE w.next IS NOT NULL
        AND w.number < $3::int
), behind AS MATERIALIZED (
    SELECT i.consumer_id, i.key_hash, i.seq, i.stored_at, i.ready_at, i.parked_at, i.waits_for, i.waits_since
    FROM semel.inbox_messages AS i
    WHERE i.consumer_id = $1
        AND i.key_hash IS NOT NULL
        AND i.ready_at IS NULL
        AND i.parked_at IS NULL
        AND EXISTS (SELECT FROM walk WHERE number > 0)
    ORDER BY i.key_hash, i.seq
    LIMIT (SELECT $2 / 2)
), parts AS (
    SELECT w.breaker, w.n, w.since, w.is_cut, sole.seq, sole.id
    FROM walk AS w
    LEFT JOIN LATERAL (
        SELECT i.seq, coalesce(i.message_text, i.message_id::text) AS id
        FROM semel.inbox_messages AS i
        WHERE w.n = 1 AND i.consumer_id = $1 AND i.waits_for = w.breaker AND i.ready_at IS NOT NULL
        ORDER BY i.waits_until, i.seq
        LIMIT 1
    ) AS sole ON true
    WHERE w.number > 0
    UNION ALL
    SELECT backlog.breaker, 1, backlog.since, NULL, NULL, NULL
    FROM behind AS i
    CROSS JOIN LATERAL /* states/backlog.sql */ AS backlog
)
SELECT
    p.breaker, sum(p.n)::bigint, bool_or(p.is_cut) OR (SELECT count(*) FROM behind) >= $2 / 2, timestamptz_send(min(p.since)),
    EXISTS (SELECT FROM walk WHERE number = $3 AND next IS NOT NULL),
    coalesce(min(p.seq), 0), coalesce(min(p.id), '')
FROM parts AS p
GROUP BY p.breaker
HAVING count(p.is_cut) > 0 -- the walk has reached this backlog
ORDER BY min(p.since), p.breaker
