-- Takes the lease to purge the records of consumer $1. One row: go ahead. No
-- row: within the last $2, the lease was taken or renewed, or the consumer was
-- created. A time in the future comes from another server's clock and is
-- ignored.
-- Locks: the consumer's row, which no claim takes. Index: consumers_pkey.
UPDATE semel.consumers AS c
SET purging_at = clock_timestamp()
WHERE c.id = $1
  AND coalesce(c.purging_at, c.created_at) NOT BETWEEN clock_timestamp() - $2::interval AND clock_timestamp()
