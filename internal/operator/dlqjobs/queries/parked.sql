-- The places in the inbox of those letters of job $1 that block their keys.
-- Locks nothing. Index: dead_letter_job_items_pkey, inbox_messages_dead_letter_id_idx.
SELECT p.seq, p.key_hash, p.consumer_id
FROM semel.dead_letter_job_items AS item
CROSS JOIN LATERAL (
    SELECT seq, key_hash, consumer_id
    FROM semel.inbox_messages
    WHERE dead_letter_id = item.letter_id AND parked_at IS NOT NULL
    LIMIT 1
) AS p
WHERE item.job_id = $1::bigint
