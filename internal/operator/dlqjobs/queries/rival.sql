-- Returns the job that kept create.sql from inserting: it has the same selection, or runs with the same
-- filter. Locks nothing. It uses the indexes of create.sql.
SELECT id
FROM semel.dead_letter_jobs
WHERE selection_hash = $2 OR filter_hash = $1 AND state = 'running'
ORDER BY selection_hash = $2 DESC
LIMIT 1
