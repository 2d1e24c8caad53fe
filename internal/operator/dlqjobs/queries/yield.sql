-- Bounds each wait for a lock to $1 milliseconds, until the transaction ends.
SELECT set_config('lock_timeout', $1::bigint::text, true)
