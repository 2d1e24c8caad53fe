-- Counts up to two messages of backlog $2 that are not behind their key, and returns the time until another
-- fetch is useful. That time is limited, because other processes change the backlog too.
-- Locks: nothing. Index: inbox_messages_line_idx.
WITH backlog AS NOT MATERIALIZED (
    SELECT waits_until
    FROM semel.inbox_messages
    WHERE consumer_id = $1
        AND waits_for = $2::text
        AND ready_at IS NOT NULL
)
SELECT
    (SELECT count(*) FROM (SELECT FROM backlog ORDER BY waits_until LIMIT 2) AS first),
    interval_send(coalesce(
        (SELECT least(waits_until, now() + interval '10 seconds') - clock_timestamp() FROM backlog WHERE waits_until > now() ORDER BY waits_until LIMIT 1),
        interval '1 second'
    ))
