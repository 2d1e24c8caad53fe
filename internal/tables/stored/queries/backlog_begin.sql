-- Gives the statements on backlogs the settings of poll_begin.sql.
-- The planner overrates a limit that it does not know, and would compile the statement.
-- Locks: nothing.
SELECT
    set_config('synchronous_commit', 'off', true),
    set_config('jit', 'off', true),
    set_config('enable_seqscan', 'off', true),
    set_config('enable_bitmapscan', 'off', true)
