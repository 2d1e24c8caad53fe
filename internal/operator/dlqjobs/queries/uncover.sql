-- Deletes the list of stored messages that job $1 covers. Index: dead_letter_job_items_pkey.
DELETE FROM semel.dead_letter_job_items
WHERE job_id = -$1::bigint
