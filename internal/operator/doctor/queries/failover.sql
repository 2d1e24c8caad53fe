-- Reads what decides whether a failover can lose commits.
-- pg_logical_emit_message has a fourth parameter since PostgreSQL 17.
-- Locks: nothing. Reads the catalog only.
SELECT
    pg_catalog.pg_is_in_recovery(),
    current_setting('transaction_read_only') = 'on',
    current_setting('synchronous_standby_names'),
    current_setting('synchronous_commit'),
    EXISTS (
        SELECT
        FROM pg_catalog.pg_proc AS p
        WHERE p.pronamespace = 'pg_catalog'::regnamespace
          AND p.proname = 'pg_logical_emit_message'
          AND p.proargtypes[2] = 'text'::regtype
          AND has_function_privilege(p.oid, 'EXECUTE')
    )
