-- Claims a stored or dead message that the caller holds, for a retry or a replay. Takes
-- the row over and updates its outcome and time. No row: settled elsewhere.
-- Settings and result as in claim_timed.sql.
-- Locks: the row, until the transaction ends; a second claimant waits, then sees the new outcome.
-- Index: processed_messages_pkey.
INSERT INTO semel.processed_messages AS p (consumer_id, message_id, fingerprint, message_text, outcome, variant)
SELECT $1::integer, $2::uuid, $3::bigint, $4::text, $5::smallint, $8::text
WHERE CASE WHEN set_config('semel_saved.lock_timeout', current_setting('lock_timeout'), true) IS NOT NULL -- CASE fixes the order
    THEN set_config('lock_timeout', $6, true) END IS NOT NULL
  AND set_config('idle_in_transaction_session_timeout', $7, true) IS NOT NULL
ON CONFLICT (consumer_id, message_id) DO UPDATE
SET outcome = excluded.outcome,
    processed_at = clock_timestamp()
WHERE p.outcome IN (4, 5) -- stored, dead
RETURNING
    set_config('lock_timeout', current_setting('semel_saved.lock_timeout'), true),
    set_config('default_transaction_read_only', 'on', true),
    pg_current_xact_id(),
    (date_part('epoch', processed_at) * 1e6)::bigint,
    /* states/server.sql */,
    current_setting('synchronous_standby_names') <> ''
