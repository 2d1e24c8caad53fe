-- Deletes up to $4 rows older than their cutoff in the TID range [$1, $2), for the consumers
-- $5 (NULL: all). Keeps rows manually dated before 2000. Returns the numbers
-- found and deleted, which differ after concurrent changes.
-- Locks: the rows it deletes. It skips rows that a handler has locked, because
-- those entities are in use.
-- Index: none, a TID range scan.
WITH old AS MATERIALIZED (
    SELECT o.ctid AS place
    FROM semel.key_versions AS o
    WHERE o.ctid >= $1
      AND o.ctid < $2
      AND o.updated_at < /* states/purge_cutoff.sql */
      AND o.updated_at >= '2000-01-01'
      AND ($5::int[] IS NULL OR o.consumer_id = ANY ($5))
    LIMIT $4
    FOR UPDATE SKIP LOCKED
), gone AS (
    DELETE FROM semel.key_versions AS k
    WHERE k.ctid = ANY (ARRAY(SELECT old.place FROM old))
    RETURNING 1
)
SELECT (SELECT count(*) FROM old), (SELECT count(*) FROM gone)
