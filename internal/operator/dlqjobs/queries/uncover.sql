-- Deletes the list of stored messages that job $1 covers. Index: dead_letter_job_messages_pkey.
DELETE FROM semel.dead_letter_job_messages
WHERE job_id = $1::bigint
