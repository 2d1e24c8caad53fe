-- Returns the first transaction id that is not visible, the open transactions before
-- it, and the last assigned seq. Like force_index.sql, it makes the next statement use the
-- index on id. That statement must not read the sequence: a disabled scan is priced
-- so high that PostgreSQL compiles the statement at each run.
-- The generic plan saves planning it again for each event.
-- Locks: nothing.
SELECT
    pg_snapshot_xmax(s)::text::bigint,
    ARRAY(SELECT pg_snapshot_xip(s)::text::bigint),
    (SELECT q.last_value FROM semel.outbox_seq_seq AS q),
    set_config('enable_seqscan', 'off', true),
    set_config('plan_cache_mode', 'force_generic_plan', true)
FROM pg_current_snapshot() AS s
