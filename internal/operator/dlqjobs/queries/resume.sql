-- Lets a stopped job run again. The caller holds its lock. Index: dead_letter_jobs_pkey.
UPDATE semel.dead_letter_jobs
SET state = 'running',
    cause = '',
    stopped_by = '',
    accepted_failures = CASE WHEN $3::bool THEN accepted_failures ELSE $2::bigint END,
    trying = $3,
    next_at = greatest(next_at, clock_timestamp()),
    ended_at = NULL
WHERE id = $1
