-- Begins a poll of index $1. Returns the time, the oldest id of a running transaction, the next
-- id, and the entries that this session has read from the index. Unlike pg_current_xact_id(),
-- age() finds the next id without using it up.
-- The settings keep the poll on its index, which it reads in order, whatever the statistics say.
-- Locks: nothing.
SELECT
    timestamptz_send(now()),
    oldest::text::bigint,
    oldest::text::bigint + age(oldest::xid),
    coalesce(pg_stat_get_xact_tuples_returned(to_regclass($1::text)), 0),
    set_config('synchronous_commit', 'off', true),
    set_config('jit', 'off', true),
    set_config('enable_seqscan', 'off', true),
    set_config('enable_bitmapscan', 'off', true)
FROM pg_snapshot_xmin(pg_current_snapshot()) AS oldest
