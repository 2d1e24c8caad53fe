-- Releases the lease of owner $4 with epoch $5, and records the state, times
-- and error of the call. No row: another worker took over, or an operator
-- resolved it.
-- Locks: the row. Index: calls_pkey.
UPDATE semel.calls AS c
SET state = $6::smallint,
    sent_first_at = $7::timestamptz,
    deadline = $8::timestamptz,
    error = coalesce($9::text, c.error),
    lease_owner = NULL,
    lease_until = NULL,
    updated_at = clock_timestamp()
WHERE c.consumer_id = $1::int
  AND c.message_id = $2::uuid
  AND c.step = $3::text
  AND c.lease_owner = $4::uuid
  AND c.epoch = $5::bigint
