-- Returns the time of the newest purged record of consumer $1, and the database's time.
-- Locks: nothing. Index: consumers_pkey.
SELECT timestamptz_send(max(c.purged_before)), timestamptz_send(clock_timestamp())
FROM semel.consumers AS c
WHERE c.id = $1
