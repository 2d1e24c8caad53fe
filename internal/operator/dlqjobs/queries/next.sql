-- The next $3 letters of job $1 after letter $2. Locks nothing. Index: dead_letter_job_items_pkey.
SELECT letter_id
FROM semel.dead_letter_job_items
WHERE (job_id, letter_id) > ($1::bigint, $2::bigint) AND job_id <= $1
ORDER BY job_id, letter_id
LIMIT $3::bigint
