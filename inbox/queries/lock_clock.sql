-- Keeps a repair from overwriting a newer clock, and returns the time after that wait.
-- Locks: the advisory lock of the text $1, until the transaction ends.
SELECT timestamptz_send(clock_timestamp())
FROM pg_advisory_xact_lock(hashtextextended($1::text, 0))
