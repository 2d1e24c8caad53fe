-- Lists the other transactions that hold a lock in schema $1, oldest first. Every role may read these
-- columns, except xact_start. A prepared transaction has no session.
-- Locks: nothing.
SELECT l.virtualtransaction, coalesce(l.pid, 0), coalesce(a.application_name, ''), coalesce(a.usename::text, '')
FROM pg_catalog.pg_locks AS l
JOIN pg_catalog.pg_class AS c ON c.oid = l.relation
JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
LEFT JOIN pg_catalog.pg_stat_activity AS a ON a.pid = l.pid
WHERE n.nspname = $1
    AND l.database = (SELECT d.oid FROM pg_catalog.pg_database AS d WHERE d.datname = pg_catalog.current_database())
    AND l.granted
    AND l.pid IS DISTINCT FROM pg_catalog.pg_backend_pid()
GROUP BY l.virtualtransaction, l.pid, a.application_name, a.usename, a.xact_start
ORDER BY a.xact_start, l.pid
