-- The current state of the last $2 letters that job $1 has started, by consumer and cause, the largest first.
-- A replay that has failed and waits for a retry has its error in the inbox. A purged letter has no state.
-- Locks nothing. Index: dead_letter_job_items_pkey, dead_letters_pkey, inbox_messages_pkey.
SELECT
    coalesce(l.state, ''), coalesce(c.name, ''), count(*), min(l.letter_id),
    coalesce((array_agg(l.errors[1] ORDER BY l.letter_id))[1], '')
FROM (
    SELECT i.letter_id, d.state, d.consumer_id, d.reason, d.message_type, CASE d.state
        WHEN 'open' THEN d.errors
        WHEN 'replaying' THEN (
            SELECT m.errors FROM semel.inbox_messages AS m WHERE m.consumer_id = d.consumer_id AND m.message_id = i.waiting_as AND m.attempts > 0
        )
    END AS errors
    FROM (
        SELECT letter_id, waiting_as
        FROM semel.dead_letter_job_items
        WHERE job_id = $1::bigint
            AND letter_id <= (SELECT last_id FROM semel.dead_letter_jobs WHERE id = $1)
            AND NOT refused
        ORDER BY letter_id DESC
        LIMIT $2::bigint
    ) AS i
    LEFT JOIN LATERAL (SELECT * FROM semel.dead_letters WHERE id = i.letter_id LIMIT 1) AS d ON true
    OFFSET 0
) AS l
LEFT JOIN semel.consumers AS c ON c.id = l.consumer_id
GROUP BY l.state, c.name, CASE WHEN l.state = 'open' THEN ARRAY[l.reason, l.message_type] END, semel.error_cause(l.errors)
ORDER BY count(*) DESC, min(l.letter_id)
