-- Locks job $1. A frozen process loses the lock after a minute.
-- Locks: the job, before any other lock. Index: dead_letter_jobs_pkey.
SELECT set_config('idle_in_transaction_session_timeout', '1min', true)
FROM semel.dead_letter_jobs
WHERE id = $1::bigint
FOR UPDATE
