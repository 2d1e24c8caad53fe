-- Returns the first ready time from $2 on and the time until then, or NULL. It looks at most
-- $3 ahead, unless that is NULL. It passes over the rows of the keys $4, as take.sql does.
-- Locks: nothing. Index: inbox_messages_consumer_id_ready_at_idx.
WITH first AS MATERIALIZED (
    SELECT i.ready_at
    FROM semel.inbox_messages AS i
    WHERE i.consumer_id = $1
        AND i.ready_at BETWEEN $2::timestamptz AND coalesce(now() + $3::interval, 'infinity')
        AND CASE WHEN i.key_hash = ANY ($4::bigint[]) THEN false ELSE true END
    ORDER BY i.ready_at
    LIMIT 1
)
SELECT timestamptz_send(min(f.ready_at)), interval_send(min(f.ready_at) - clock_timestamp())
FROM first AS f
