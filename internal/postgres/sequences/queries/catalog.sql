-- Returns the sequence of column $3 of each table $2 in schema $1, whether the role may read it, and its CACHE.
-- It omits a table that is missing, that the role may not read, or whose column owns no sequence.
-- Locks: nothing. Reads the catalog only.
SELECT t.position - 1, s.name, has_sequence_privilege(s.name, 'SELECT'), (SELECT seqcache FROM pg_catalog.pg_sequence WHERE seqrelid = to_regclass(s.name))
FROM unnest($2::text[], $3::text[]) WITH ORDINALITY AS t (name, column_name, position)
CROSS JOIN to_regclass(format('%I.%I', $1::text, t.name)) AS relation
CROSS JOIN pg_get_serial_sequence(relation::text, t.column_name) AS s (name)
WHERE s.name IS NOT NULL
    AND has_table_privilege(relation, 'SELECT')
ORDER BY t.position
