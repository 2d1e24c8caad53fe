-- Serializes the drivers and operators of a job. A frozen process loses the lock after a minute.
-- JIT is off, because compiling takes longer than these statements.
-- Sequential scans are off, because a plan may be cached while the tables are small.
-- Locks: the job, before any other lock. Index: dead_letter_jobs_pkey.
SELECT
    state = 'running',
    total - started - refused,
    CASE WHEN trying THEN try - started ELSE total END,
    (extract(epoch FROM next_at - clock_timestamp()) * 1e6)::bigint,
    last_id,
    started,
    max_failures + accepted_failures - (started - handled - superseded - skipped),
    set_config('idle_in_transaction_session_timeout', '1min', true) || set_config('jit', 'off', true) || set_config('enable_seqscan', 'off', true)
FROM semel.dead_letter_jobs
WHERE id = $1
FOR UPDATE
