-- Records the intent to send a call in generation $6 under key $7. Owner $4
-- must hold the lease with epoch $5. The lease then lasts $8, and the attempt
-- ends within $9. A key's lifetime starts at its first use. No row: the lease
-- is lost or expired, so the caller must not send.
-- The last two columns are those of take.sql.
-- Locks: the row. Index: calls_pkey.
UPDATE semel.calls AS c
SET state = 1, -- started
    generation = $6::int,
    idempotency_key = $7::text,
    attempts = least(c.attempts, 2147483646) + 1,
    lease_until = clock_timestamp() + $8::interval,
    deadline = greatest(c.deadline, clock_timestamp() + $9::interval),
    sent_first_at = CASE WHEN c.generation = $6::int THEN coalesce(c.sent_first_at, clock_timestamp()) ELSE clock_timestamp() END,
    error = CASE WHEN c.generation = $6::int AND c.sent_first_at IS NOT NULL THEN c.error END, -- it outlives a repeat that records none
    updated_at = clock_timestamp()
WHERE c.consumer_id = $1::int
  AND c.message_id = $2::uuid
  AND c.step = $3::text
  AND c.lease_owner = $4::uuid
  AND c.epoch = $5::bigint
  AND c.lease_until > clock_timestamp()
RETURNING
    c.attempts, timestamptz_send(c.sent_first_at), timestamptz_send(c.deadline),
    timestamptz_send(pg_catalog.pg_postmaster_start_time()),
    CASE WHEN pg_catalog.current_setting('synchronous_standby_names') <> '' THEN pg_catalog.set_config('synchronous_commit', 'local', true) END IS NOT NULL
