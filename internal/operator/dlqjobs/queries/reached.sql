-- The letters that a job has started or refused. Locks nothing. Index: dead_letter_job_items_pkey.
SELECT letter_id, refused
FROM semel.dead_letter_job_items
WHERE job_id = $1
    AND letter_id <= (SELECT last_id FROM semel.dead_letter_jobs WHERE id = $1)
ORDER BY letter_id
