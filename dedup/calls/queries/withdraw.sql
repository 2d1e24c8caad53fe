-- Takes back the intent of owner $4 with epoch $5, which has sent nothing and
-- keeps its lease. No row: that lease is lost.
-- The commit waits for no standby. If a failover removes it, the call stays
-- started, which is safe.
-- Locks: the row. Index: calls_pkey.
UPDATE semel.calls AS c
SET state = $6::smallint,
    sent_first_at = $7::timestamptz,
    deadline = $8::timestamptz,
    attempts = greatest(c.attempts, 1) - 1, -- the next intent counts this try again
    updated_at = clock_timestamp()
WHERE c.consumer_id = $1::int
  AND c.message_id = $2::uuid
  AND c.step = $3::text
  AND c.lease_owner = $4::uuid
  AND c.epoch = $5::bigint
RETURNING CASE WHEN pg_catalog.current_setting('synchronous_standby_names') <> '' THEN pg_catalog.set_config('synchronous_commit', 'local', true) END IS NOT NULL
