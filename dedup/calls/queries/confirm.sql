-- Records that the provider has carried out a call that an operator has already resolved as done.
-- The operator's result stays, but the call can no longer be resolved as not done.
-- The commit waits for no standby, so that it does not keep the row locked while the standby is away.
-- Locks: the row. Index: calls_pkey.
UPDATE semel.calls AS c
SET done_by_operator = false
WHERE c.consumer_id = $1::int
  AND c.message_id = $2::uuid
  AND c.step = $3::text
  AND c.done_by_operator
RETURNING CASE WHEN pg_catalog.current_setting('synchronous_standby_names') <> '' THEN pg_catalog.set_config('synchronous_commit', 'local', true) END IS NOT NULL
