-- Deletes at most $4 events in blocks [$1, $2) that were published or discarded
-- before $3. Other events have neither time and never match. Returns the found
-- and deleted counts, which differ after a concurrent delete.
-- Locks: the deleted rows, which relays no longer update. Index: none, a TID
-- range scan.
WITH old AS MATERIALIZED (
    SELECT p.ctid AS place
    FROM semel.outbox AS p
    WHERE p.ctid >= $1
      AND p.ctid < $2
      AND coalesce(p.published_at, p.discarded_at) < $3
    LIMIT $4
), gone AS (
    DELETE FROM semel.outbox AS o
    WHERE o.ctid = ANY (ARRAY(SELECT old.place FROM old))
      AND coalesce(o.published_at, o.discarded_at) < $3
    RETURNING 1
)
SELECT (SELECT count(*) FROM old), (SELECT count(*) FROM gone)
