-- Deletes the decisions older than $1 among the first $2. Ids follow the time.
-- Locks: the deleted rows. Index: decisions_pkey.
WITH deleted AS (
    DELETE FROM semel.decisions
    WHERE id = ANY (ARRAY(SELECT id FROM semel.decisions ORDER BY id LIMIT $2::bigint))
        AND decided_at < clock_timestamp() - $1::interval
    RETURNING 1
)
SELECT count(*) FROM deleted
