-- Returns whether line $2 exists, and the time until another turn is useful.
-- That time is limited, because other processes change the line too.
-- Locks: nothing. Index: inbox_messages_line_idx.
WITH line AS NOT MATERIALIZED (
    SELECT waits_until
    FROM semel.inbox_messages
    WHERE consumer_id = $1
        AND waits_for = $2::text
        AND ready_at IS NOT NULL
)
SELECT
    (SELECT true FROM line ORDER BY waits_until LIMIT 1) IS NOT NULL,
    interval_send(coalesce(
        (SELECT least(waits_until, now() + interval '10 seconds') - clock_timestamp() FROM line WHERE waits_until > now() ORDER BY waits_until LIMIT 1),
        interval '1 second'
    ))
