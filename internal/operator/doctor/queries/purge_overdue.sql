-- Whether consumer $1 purged within a day, and whether a purge would delete a record
-- older than $2 plus a day. Only the first blocks are read, to bound the cost.
-- The relation purgeable is internal/postgres/heapwalk/purgeable.sql, with that age as its cutoff.
-- Locks: nothing. Index: none, a TID range scan.
SELECT
    coalesce((
        SELECT c.purging_at > clock_timestamp() - interval '1 day'
        FROM semel.consumers AS c
        WHERE c.id = $1
    ), false),
    EXISTS (
        SELECT
        FROM purgeable AS o
        WHERE o.ctid < '(8192,0)'
          AND o.consumer_id = $1
    )
