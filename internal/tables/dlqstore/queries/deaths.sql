-- The open letters of the groups $1 by the minute of their last failure, from the minute of $2 on.
-- Locks nothing. Index: dead_letter_minutes_pkey.
SELECT m.group_id, timestamptz_send(m.minute), sum(m.count)::bigint
FROM (
    SELECT group_id, minute, count
    FROM semel.dead_letter_minutes
    UNION ALL
    SELECT group_id, date_trunc('minute', died_at, 'UTC'), count
    FROM semel.dead_letter_deltas(ARRAY(SELECT letter_id FROM semel.dead_letter_changes))
) AS m
WHERE m.group_id = ANY ($1::bigint[])
    AND m.minute >= date_trunc('minute', $2::timestamptz, 'UTC')
GROUP BY m.group_id, m.minute
HAVING sum(m.count) > 0
ORDER BY m.group_id, m.minute
