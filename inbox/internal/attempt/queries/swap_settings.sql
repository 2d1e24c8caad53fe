-- Sets the settings $1 to the values $2 until the transaction ends, and returns their
-- previous values. A missing value changes nothing.
-- Names are qualified because the search_path is the handler's.
-- Locks: nothing.
WITH old AS MATERIALIZED (
    SELECT s.name, s.value, s.n, pg_catalog.current_setting(s.name) AS previous
    FROM ROWS FROM (pg_catalog.unnest($1::pg_catalog.text[]), pg_catalog.unnest($2::pg_catalog.text[]))
        WITH ORDINALITY AS s (name, value, n)
)
SELECT pg_catalog.array_agg(previous ORDER BY n)
FROM old
WHERE pg_catalog.set_config(name, coalesce(value, previous), true) IS NOT NULL
