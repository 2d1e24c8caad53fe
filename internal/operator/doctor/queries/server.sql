-- Reads the server and session settings for the durability, vacuum and pool
-- checks. A connection limit of -1 means none. reserved_connections exists
-- since PostgreSQL 16. Neon's extension defines the two settings of the last column.
-- Locks: nothing. Reads the catalog only.
SELECT
    session_user,
    current_setting('synchronous_commit'),
    current_setting('fsync') = 'on',
    current_setting('full_page_writes') = 'on',
    current_setting('autovacuum') = 'on' AND current_setting('track_counts') = 'on',
    current_setting('max_connections')::int
        - current_setting('superuser_reserved_connections')::int
        - coalesce(current_setting('reserved_connections', true), '0')::int,
    r.rolconnlimit,
    d.datconnlimit,
    concat(current_setting('neon.tenant_id', true), current_setting('neon.timeline_id', true)) <> ''
FROM pg_catalog.pg_roles AS r
JOIN pg_catalog.pg_database AS d ON d.datname = current_database()
WHERE r.rolname = session_user
