-- Returns the first ready time from $2 on and the time until then, or NULL. It looks at most
-- $3 ahead, unless that is NULL.
-- Locks: nothing. Index: inbox_messages_consumer_id_ready_at_idx.
WITH first AS MATERIALIZED (
    SELECT i.ready_at
    FROM semel.inbox_messages AS i
    WHERE i.consumer_id = $1
        AND i.ready_at BETWEEN $2::timestamptz AND coalesce(now() + $3::interval, 'infinity')
    ORDER BY i.ready_at
    LIMIT 1
)
SELECT timestamptz_send(min(f.ready_at)), interval_send(min(f.ready_at) - clock_timestamp())
FROM first AS f
