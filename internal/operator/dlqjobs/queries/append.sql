-- Adds letter $2 to the list of job $1, as started. The job has reached all its other letters.
-- The caller holds the job's lock. Index: dead_letter_jobs_pkey, dead_letter_job_items_pkey.
WITH item AS (
    INSERT INTO semel.dead_letter_job_items (job_id, letter_id)
    VALUES ($1::bigint, $2::bigint)
    ON CONFLICT (job_id, letter_id) DO NOTHING
)
UPDATE semel.dead_letter_jobs
SET total = total + 1,
    started = started + 1,
    last_id = greatest(last_id, $2),
    next_at = clock_timestamp() + CASE WHEN rate > 0 THEN make_interval(secs => 1 / rate) ELSE interval '0' END
WHERE id = $1
