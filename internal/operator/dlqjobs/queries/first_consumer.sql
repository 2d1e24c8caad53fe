-- The consumer of job $1's first letter. No row: that letter was purged.
-- Locks nothing. Index: dead_letter_job_items_pkey, dead_letters_pkey.
SELECT consumer_id
FROM semel.dead_letters
WHERE id = (SELECT min(letter_id) FROM semel.dead_letter_job_items WHERE job_id = $1::bigint)
