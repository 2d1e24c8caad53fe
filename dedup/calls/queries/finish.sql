-- Records that a call was done in generation $4. An owner whose lease has
-- expired may record this too, even if the provider refused the next owner. It
-- cannot override a stored result, an operator's decision or a later
-- generation: no row is updated then. The current owner ($8, epoch $9) is
-- exempt, because it may have asked the provider before storing a new
-- generation.
-- $10 says that the request lacked its key. That forbids a repeat if an operator rejects the result.
-- If the message has ended meanwhile, the call is unused: see states/unused.sql.
-- The columns are the last two of take.sql.
-- Locks: the row. Index: calls_pkey, processed_messages_pkey.
UPDATE semel.calls AS c
SET state = CASE WHEN m.ended THEN 4 ELSE 2 END, -- unknown, done
    result = $5::bytea,
    result_codec = $6::text,
    error = CASE WHEN m.ended THEN /* states/unused_error.sql */ || coalesce($7::text, '') ELSE $7::text END,
    deadline = CASE WHEN m.ended THEN least(c.deadline, clock_timestamp()) ELSE c.deadline END,
    sent_first_at = CASE WHEN NOT $10::bool THEN c.sent_first_at END,
    error_body_at = NULL,
    error_body = NULL,
    error_body_codec = NULL,
    lease_owner = NULL,
    lease_until = NULL,
    updated_at = clock_timestamp()
FROM (
    SELECT bool_or(/* states/no_effect.sql */) AS ended
    FROM semel.processed_messages AS p
    WHERE p.consumer_id = $1::int
      AND p.message_id = $2::uuid
) AS m
WHERE c.consumer_id = $1::int
  AND c.message_id = $2::uuid
  AND c.step = $3::text
  AND (c.lease_owner = $8::uuid OR starts_with(c.error, /* states/unused_error.sql */) IS NOT TRUE)
  AND (
      c.lease_owner = $8::uuid
      AND c.epoch = $9::bigint
      OR c.generation = $4::int
      AND (
          c.state IN (1, 4, 5) -- started, unknown, ready
          OR c.state = 3
          AND c.resolved_by IS NULL
      )
  )
RETURNING
    timestamptz_send(pg_catalog.pg_postmaster_start_time()),
    CASE WHEN pg_catalog.current_setting('synchronous_standby_names') <> '' THEN pg_catalog.set_config('synchronous_commit', 'local', true) END IS NOT NULL
