-- Reads what decides whether a failover can lose commits. An ordinary role sees
-- each connected standby, but not its sync_state, so such a standby counts.
-- pg_logical_emit_message has a fourth parameter since PostgreSQL 17.
-- Locks: nothing. Reads the catalog only.
SELECT
    pg_catalog.pg_is_in_recovery(),
    current_setting('transaction_read_only') = 'on',
    current_setting('synchronous_standby_names') <> '',
    EXISTS (
        SELECT
        FROM pg_catalog.pg_stat_replication AS r
        WHERE coalesce(r.sync_state, 'sync') IN ('sync', 'quorum')
    ),
    current_setting('synchronous_commit'),
    EXISTS (
        SELECT
        FROM pg_catalog.pg_proc AS p
        WHERE p.pronamespace = 'pg_catalog'::regnamespace
          AND p.proname = 'pg_logical_emit_message'
          AND p.proargtypes[2] = 'text'::regtype
          AND has_function_privilege(p.oid, 'EXECUTE')
    )
