-- Locks the timer of a cron schedule (see schedule.go), so that a repair cannot overwrite a newer one.
-- Returns the database's time after the wait for that lock.
-- Locks: the advisory lock of the text $1, until the transaction ends.
SELECT timestamptz_send(clock_timestamp())
FROM pg_advisory_xact_lock(hashtextextended($1::text, 0))
