-- Returns id and size of at most $4 events in blocks [$1, $2) that were
-- published or discarded before $3. Other events have neither time and never
-- match.
-- Locks: nothing. Index: none, a TID range scan.
SELECT
    o.id,
    coalesce(octet_length(o.payload), 0) + coalesce(pg_column_size(o.header_values), 0)
FROM semel.outbox AS o
WHERE o.ctid >= $1
  AND o.ctid < $2
  AND coalesce(o.published_at, o.discarded_at) < $3
LIMIT $4
