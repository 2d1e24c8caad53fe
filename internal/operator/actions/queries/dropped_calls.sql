-- Counts the calls that the provider has or may have carried out since job $1 began, for the messages that this job
-- has dropped and that are still discarded.
-- Locks nothing. Index: dead_letter_job_items_pkey, dead_letters_pkey, calls_pkey.
SELECT coalesce(sum((
    SELECT count(*)
    FROM semel.calls AS c
    WHERE c.consumer_id = d.consumer_id
        AND c.message_id = d.message_id
        AND (c.state IN (1, 2, 4) OR c.state = 5 AND c.sent_first_at IS NOT NULL) IS TRUE -- started, done, unknown; ready for a retry
        AND c.created_at >= (SELECT created_at FROM semel.dead_letter_jobs WHERE id = $1)
)), 0)::bigint
FROM (
    SELECT letter_id
    FROM semel.dead_letter_job_items
    WHERE job_id = $1::bigint AND letter_id <= (SELECT last_id FROM semel.dead_letter_jobs WHERE id = $1) AND NOT refused
) AS i
CROSS JOIN LATERAL (SELECT consumer_id, message_id, state FROM semel.dead_letters WHERE id = i.letter_id LIMIT 1) AS d
WHERE d.state = 'discarded'
