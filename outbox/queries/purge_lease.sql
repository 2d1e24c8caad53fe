-- Takes the lease to purge the outbox. No row: a relay took or renewed the lease
-- less than $1 ago, or the outbox is new. A future time comes from another
-- machine's clock and is ignored.
-- Locks: the first row of relay_leases, for a moment. Index: relay_leases_pkey.
UPDATE semel.relay_leases AS l
SET purging_at = clock_timestamp()
WHERE l.lo = 0
  AND l.purging_at NOT BETWEEN clock_timestamp() - $1::interval AND clock_timestamp()
