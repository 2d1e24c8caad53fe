-- Deletes at most $1 expired pauses and processes.
-- Locks: the deleted rows; it skips those of another purge.
-- Index: activity_pauses_keep_until_idx, activity_processes_keep_until_idx.
WITH pauses AS (
    DELETE FROM semel.activity_pauses
    WHERE ctid = ANY (ARRAY(
        SELECT ctid
        FROM semel.activity_pauses
        WHERE keep_until < now()
        ORDER BY keep_until
        LIMIT $1::int
        FOR UPDATE SKIP LOCKED
    ))
)
DELETE FROM semel.activity_processes
WHERE ctid = ANY (ARRAY(
    SELECT ctid
    FROM semel.activity_processes
    WHERE keep_until < now()
    ORDER BY keep_until
    LIMIT $1::int
    FOR UPDATE SKIP LOCKED
))
