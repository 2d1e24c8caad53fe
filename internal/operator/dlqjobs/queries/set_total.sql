-- Records the length of a new job's list. Index: dead_letter_jobs_pkey.
UPDATE semel.dead_letter_jobs
SET total = $2
WHERE id = $1
