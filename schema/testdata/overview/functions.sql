-- The functions of the schema $1. The body is empty unless the server keeps it as text.
SELECT
    p.proname,
    coalesce(obj_description(p.oid, 'pg_proc'), ''),
    concat_ws(E'\n    ',
        format('CREATE FUNCTION semel.%I(%s)', p.proname, pg_get_function_arguments(p.oid)),
        'RETURNS ' || pg_get_function_result(p.oid),
        concat_ws(' ',
            'LANGUAGE ' || l.lanname,
            CASE p.provolatile WHEN 'i' THEN 'IMMUTABLE' WHEN 's' THEN 'STABLE' END,
            CASE WHEN p.proisstrict THEN 'STRICT' END,
            CASE p.proparallel WHEN 's' THEN 'PARALLEL SAFE' WHEN 'r' THEN 'PARALLEL RESTRICTED' END,
            CASE WHEN p.prosecdef THEN 'SECURITY DEFINER' END,
            CASE WHEN p.proretset AND p.prorows <> 1000 THEN 'ROWS ' || p.prorows END
        ),
        'SET ' || array_to_string(p.proconfig, E'\n    SET ')
    ),
    CASE WHEN p.prosqlbody IS NULL THEN 'AS $$' || p.prosrc || '$$' ELSE '' END
FROM pg_proc AS p
JOIN pg_language AS l ON l.oid = p.prolang
WHERE p.pronamespace = to_regnamespace(quote_ident($1))
ORDER BY p.proname, p.pronargs;
