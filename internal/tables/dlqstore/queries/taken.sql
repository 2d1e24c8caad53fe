-- The jobs on the groups $1, newest first, each with the first failure of its oldest letter.
-- Locks nothing. Index: dead_letter_job_items_pkey, dead_letters_pkey; the table of jobs is small.
SELECT j.filter ->> 'Group', timestamptz_send(j.created_at), timestamptz_send(d.first_failed_at)
FROM semel.dead_letter_jobs AS j
CROSS JOIN LATERAL (SELECT letter_id FROM semel.dead_letter_job_items WHERE job_id = j.id ORDER BY letter_id LIMIT 1) AS i
CROSS JOIN LATERAL (SELECT first_failed_at FROM semel.dead_letters WHERE id = i.letter_id LIMIT 1) AS d
WHERE j.filter ->> 'Group' = ANY ($1::text[])
ORDER BY j.id DESC
