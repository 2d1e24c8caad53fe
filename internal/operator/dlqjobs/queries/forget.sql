-- Deletes a few jobs that ended 30 days ago. Each new job does so, which bounds the tables.
-- Locks: the deleted rows; it skips locked jobs. Index: dead_letter_job_items_pkey, dead_letter_job_messages_pkey.
WITH old AS (
    DELETE FROM semel.dead_letter_jobs
    WHERE id = ANY (ARRAY(
        SELECT id FROM semel.dead_letter_jobs WHERE ended_at < now() - interval '30 days' ORDER BY id LIMIT 5 FOR UPDATE SKIP LOCKED
    ))
    RETURNING id
), messages AS (
    DELETE FROM semel.dead_letter_job_messages
    WHERE job_id = ANY (ARRAY(SELECT id FROM old))
)
DELETE FROM semel.dead_letter_job_items
WHERE job_id = ANY (ARRAY(SELECT id FROM old))
