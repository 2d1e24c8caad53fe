-- Bounds the wait for a locked table, and the scan of a large one, until the transaction ends.
-- Locks: nothing.
SELECT set_config('lock_timeout', '1s', true), set_config('statement_timeout', $1::text, true)
