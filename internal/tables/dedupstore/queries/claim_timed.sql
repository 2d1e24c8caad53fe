-- The engine's claim, with the transaction's settings folded in so that they cost no round trip.
-- One row: claimed, and the session's lock_timeout is restored. No row: already
-- settled; the claim's lock_timeout stays until the ROLLBACK that follows.
-- 55P03: in flight elsewhere.
-- idle_in_transaction_session_timeout stays: the server frees the claim of a frozen process.
-- default_transaction_read_only is a marker without effect on a running transaction. The server
-- reports its changes, so the client learns when this transaction ends. The next two columns
-- identify the transaction and this version of the row. The last two are durable.Columns.
-- The inbox may extend it: see inbox/internal/attempt/claim_forms.go.
-- Locks: the key of the new row, until the transaction ends. Index: processed_messages_pkey.
INSERT INTO semel.processed_messages (consumer_id, message_id, fingerprint, message_text, outcome, variant)
SELECT $1::integer, $2::uuid, $3::bigint, $4::text, $5::smallint, $8::text
WHERE CASE WHEN set_config('semel_saved.lock_timeout', current_setting('lock_timeout'), true) IS NOT NULL -- CASE fixes the order
    THEN set_config('lock_timeout', $6, true) END IS NOT NULL
  AND set_config('idle_in_transaction_session_timeout', $7, true) IS NOT NULL
ON CONFLICT (consumer_id, message_id) DO NOTHING
RETURNING
    set_config('lock_timeout', current_setting('semel_saved.lock_timeout'), true),
    set_config('default_transaction_read_only', 'on', true),
    pg_current_xact_id(),
    (date_part('epoch', processed_at) * 1e6)::bigint,
    /* states/server.sql */,
    current_setting('synchronous_standby_names') <> ''
