-- Creates a job. No row: its selection was started before, or a job with its filter runs.
-- It waits for a concurrent creation of such a job.
-- Index: dead_letter_jobs_selection_hash_key, dead_letter_jobs_filter_hash_idx.
INSERT INTO semel.dead_letter_jobs (filter_hash, selection_hash, filter, action, decided_by, owner, rate, max_failures, try, try_wait, trying)
VALUES ($1, $2, $3::text::jsonb, $4, $5, $6, $7::text::numeric, $8, $9::bigint, $10, $9 > 0)
ON CONFLICT DO NOTHING
RETURNING id
