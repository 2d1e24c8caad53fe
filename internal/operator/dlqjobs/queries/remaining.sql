-- Counts the letters that job $1 has not reached, and that it could still change.
-- Locks nothing. Index: dead_letter_jobs_pkey, dead_letter_job_items_pkey, dead_letters_pkey.
SELECT count(*)
FROM semel.dead_letter_jobs AS j
JOIN semel.dead_letter_job_items AS i ON i.job_id = j.id AND i.letter_id > j.last_id
JOIN semel.dead_letters AS d ON d.id = i.letter_id
WHERE j.id = $1::bigint
    AND /* states/job_may_change.sql */
