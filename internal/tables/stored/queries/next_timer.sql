-- Returns the time of the first due timer from $2 on, and the time until the next scheduled one
-- is due. Each may be NULL. It looks at most $3 ahead, unless that is NULL.
-- Locks: nothing. Index: timers_consumer_id_due_at_idx.
SELECT
    timestamptz_send((
        SELECT t.due_at
        FROM semel.timers AS t
        WHERE t.consumer_id = $1
            AND isfinite(t.due_at)
            AND t.due_at BETWEEN $2::timestamptz AND now()
        ORDER BY t.due_at
        LIMIT 1
    )),
    interval_send((
        SELECT t.due_at
        FROM semel.timers AS t
        WHERE t.consumer_id = $1
            AND isfinite(t.due_at)
            AND t.due_at > now()
            AND t.due_at <= coalesce(now() + $3::interval, 'infinity')
        ORDER BY t.due_at
        LIMIT 1
    ) - clock_timestamp())
