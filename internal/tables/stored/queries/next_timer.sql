-- Describes the timers that a poll has left. It returns:
--
--  1. The time of the first due timer from $2 on, or NULL. It passes over the keys $4, as take.sql does.
--  2. The time until the next scheduled one is due, or NULL. It looks at most $3 ahead, unless that is NULL.
--  3. The keys that are crowded from now on (crowded.go): those of $4 that still have a due timer, and
--     then those that have at least $6 of the first $5 due timers.
--
-- Locks: nothing. Index: timers_consumer_id_due_at_idx, timers_key_idx.
WITH due AS MATERIALIZED (
    SELECT t.due_at, t.key_hash
    FROM semel.timers AS t
    WHERE t.consumer_id = $1
        AND isfinite(t.due_at)
        AND t.due_at BETWEEN $2::timestamptz AND now()
        AND CASE WHEN t.key_hash = ANY ($4::bigint[]) THEN false ELSE true END
    ORDER BY t.due_at
    LIMIT $5
)
SELECT
    timestamptz_send((SELECT min(d.due_at) FROM due AS d)),
    interval_send((
        SELECT t.due_at
        FROM semel.timers AS t
        WHERE t.consumer_id = $1
            AND isfinite(t.due_at)
            AND t.due_at > now()
            AND t.due_at <= coalesce(now() + $3::interval, 'infinity')
        ORDER BY t.due_at
        LIMIT 1
    ) - clock_timestamp()),
    ARRAY(
        SELECT k.hash
        FROM unnest($4::bigint[]) AS k (hash)
        WHERE (
            SELECT t.due_at
            FROM semel.timers AS t
            WHERE t.consumer_id = $1
                AND t.key_hash BETWEEN k.hash AND k.hash -- see move_timers_of_key.sql
            ORDER BY t.key_hash, t.due_at
            LIMIT 1
        ) <= now()
    ) || ARRAY(
        SELECT d.key_hash
        FROM due AS d
        WHERE d.key_hash IS NOT NULL
        GROUP BY d.key_hash
        HAVING count(*) >= $6::int
    )
