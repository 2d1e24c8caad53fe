-- The views of the schema $1, without their queries.
SELECT
    relname,
    coalesce(obj_description(oid, 'pg_class'), ''),
    format('CREATE VIEW %s%s AS', oid::regclass, ' WITH (' || array_to_string(reloptions, ', ') || ')'),
    ''
FROM pg_class
WHERE relnamespace = to_regnamespace(quote_ident($1)) AND relkind = 'v'
ORDER BY relname;
