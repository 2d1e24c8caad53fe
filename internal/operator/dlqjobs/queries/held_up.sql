-- Counts the replays of job $1 that have not failed, and wait behind their key or in a backlog. The job does
-- not wait for their results: one blocked key, or one unavailable account, must not halt it.
-- Locks nothing. Index: dead_letter_job_items_job_id_idx, dead_letters_pkey, inbox_messages_pkey.
SELECT count(*)
FROM semel.dead_letter_job_items AS w
WHERE w.job_id = $1::bigint
    AND w.waiting_as IS NOT NULL
    AND (
        SELECT i.attempts <= 0 AND i.parked_at IS NULL AND (i.ready_at IS NULL OR i.waits_for IS NOT NULL)
        FROM semel.inbox_messages AS i
        WHERE i.consumer_id = (SELECT d.consumer_id FROM semel.dead_letters AS d WHERE d.id = w.letter_id)
            AND i.message_id = w.waiting_as
    )
