-- The identity of table $2 in schema $1, and whether all its rows are in its own heap.
-- Locks: nothing. Reads the catalog only.
SELECT c.oid::bigint, c.relkind = 'r' AND NOT EXISTS (SELECT FROM pg_catalog.pg_inherits AS i WHERE i.inhparent = c.oid)
FROM pg_catalog.pg_class AS c
WHERE c.oid = format('%I.%I', $1::text, $2::text)::regclass
