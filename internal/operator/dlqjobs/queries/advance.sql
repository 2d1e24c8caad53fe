-- Sets the state of a running job. The caller holds its lock. Index: dead_letter_jobs_pkey.
UPDATE semel.dead_letter_jobs
SET state = $2::text,
    cause = $3::text,
    stopped_by = $4,
    trying = $5,
    driven_at = CASE WHEN $3 = 'operator' THEN driven_at ELSE clock_timestamp() END,
    ended_at = CASE WHEN $2 <> 'running' THEN clock_timestamp() END
WHERE id = $1
