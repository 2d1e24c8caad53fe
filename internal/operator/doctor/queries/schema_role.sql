-- Reads the search_path of the role that has the name of schema $1. No row: no
-- such role exists, or it may not use that schema. If it is this session's
-- role, the session knows the value, even from a connection string. Otherwise
-- the most specific ALTER ROLE or ALTER DATABASE decides, and then the server.
-- Locks: nothing. Reads the catalog only.
SELECT coalesce(
    CASE WHEN r.rolname = session_user THEN current_setting('search_path') END,
    (
        SELECT substr(setting, length('search_path=') + 1)
        FROM pg_catalog.pg_db_role_setting AS s
        CROSS JOIN LATERAL unnest(s.setconfig) AS setting
        WHERE s.setrole IN (r.oid, 0)
          AND s.setdatabase IN (d.oid, 0)
          AND starts_with(setting, 'search_path=')
        ORDER BY s.setrole DESC, s.setdatabase DESC
        LIMIT 1
    ),
    (
        SELECT CASE WHEN p.source = 'configuration file' THEN p.reset_val ELSE p.boot_val END
        FROM pg_catalog.pg_settings AS p
        WHERE p.name = 'search_path'
    )
)
FROM pg_catalog.pg_roles AS r
JOIN pg_catalog.pg_namespace AS n ON n.nspname = r.rolname
JOIN pg_catalog.pg_database AS d ON d.datname = current_database()
WHERE r.rolname = $1
  AND has_schema_privilege(r.oid, n.oid, 'USAGE')
