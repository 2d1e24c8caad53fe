-- Takes the lock of a serial consumer: exclusively if $2, or else shared. It waits for at most
-- $3 milliseconds (55P03), and then restores the session's lock_timeout.
-- CASE fixes the order. None of its conditions is ever true.
-- Locks: the advisory lock $1, until the transaction ends.
SELECT CASE
    WHEN set_config('semel_saved.lock_timeout', current_setting('lock_timeout'), true) IS NULL THEN NULL
    WHEN set_config('lock_timeout', $3, true) IS NULL THEN NULL
    WHEN CASE WHEN $2::boolean THEN pg_advisory_xact_lock($1::bigint) ELSE pg_advisory_xact_lock_shared($1::bigint) END IS NULL THEN NULL
    ELSE set_config('lock_timeout', current_setting('semel_saved.lock_timeout'), true)
END
