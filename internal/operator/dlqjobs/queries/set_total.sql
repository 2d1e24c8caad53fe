-- Records the length of a new job's list, and its completed scope. Index: dead_letter_jobs_pkey.
UPDATE semel.dead_letter_jobs
SET total = $2,
    filter = $3::text::jsonb
WHERE id = $1
