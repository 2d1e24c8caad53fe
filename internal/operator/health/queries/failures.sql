-- Describes the failed messages of consumer $1, among the candidates that $3 bounds.
-- A failure has repeated after $2 attempts, or $4 microseconds after the first one.
-- After a single attempt a message only waits, usually because its handler asked for that. It adds
-- no attempt, and dates the failures only if no other does.
-- Locks: nothing. Index: inbox_messages_consumer_id_ready_at_idx, inbox_messages_pkey.
WITH scanned AS MATERIALIZED (
    SELECT i.message_id, i.stored_at, i.attempts, i.first_failed_at, i.last_failed_at, i.errors IS NOT NULL AS has_error,
        i.attempts = 1 AND i.dead_letter_id IS NULL AS once,
        /* states/only_waits.sql */ AS only_waits
    FROM /* states/retry_candidates.sql */ AS i
), failed AS MATERIALIZED (
    SELECT
        l.message_id, l.attempts, l.stored_at, l.last_failed_at, l.once,
        CASE WHEN l.attempts > 0 THEN coalesce(l.first_failed_at, l.stored_at) END AS since
    FROM scanned AS l
    WHERE (l.attempts > 0 OR l.has_error)
        AND NOT l.only_waits
), example AS (
    SELECT coalesce(i.message_text, i.message_id::text) AS message, left(i.errors[1], 1000) AS error
    FROM semel.inbox_messages AS i
    WHERE i.consumer_id = $1::int
        AND i.message_id = (SELECT f.message_id FROM failed AS f ORDER BY f.once, coalesce(f.since, f.stored_at), f.message_id LIMIT 1)
)
SELECT
    count(*), (SELECT count(*) FROM scanned) >= $3::bigint, count(*) FILTER (WHERE f.once),
    coalesce(sum(f.attempts) FILTER (WHERE NOT f.once), 0)::bigint,
    timestamptz_send(coalesce(min(f.since) FILTER (WHERE NOT f.once), min(f.since))),
    timestamptz_send(min(f.since) FILTER (
        WHERE f.attempts >= $2::int OR f.last_failed_at >= f.since + $4::bigint * interval '1 microsecond'
    )),
    timestamptz_send(max(f.last_failed_at) FILTER (WHERE f.attempts > 0 AND NOT f.once AND isfinite(f.last_failed_at))),
    timestamptz_send(min(f.stored_at) FILTER (WHERE f.attempts = 0)),
    coalesce((SELECT message FROM example), ''), coalesce((SELECT error FROM example), '')
FROM failed AS f
