-- At most $1 schemas with a ledger of calls that this role may read, the schema $2 first.
-- Locks: nothing. Index: pg_class_relname_nsp_index.
SELECT n.nspname::text
FROM pg_catalog.pg_class AS c
JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
WHERE c.relname = 'calls'
    AND EXISTS (SELECT FROM pg_catalog.pg_attribute AS a WHERE a.attrelid = c.oid AND a.attname = 'sent_first_at')
    AND has_schema_privilege(n.oid, 'USAGE')
    AND has_table_privilege(c.oid, 'SELECT')
ORDER BY n.nspname <> $2::text, n.nspname
LIMIT $1::int
