-- Deletes at most 10,000 rows of names that have been idle for an hour. Such a
-- row limits nothing.
-- Locks: those rows; it skips locked ones. It reads the whole table, which is small.
DELETE FROM semel.rates AS r
WHERE r.name_id = ANY (ARRAY(
    SELECT i.name_id
    FROM semel.rates AS i
    WHERE i.free_at < statement_timestamp() - interval '1 hour'
    LIMIT 10000
    FOR UPDATE SKIP LOCKED
))
RETURNING pg_catalog.set_config('synchronous_commit', 'off', true)
