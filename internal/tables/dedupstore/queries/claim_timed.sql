--# The template of the engine's claim. Each condition is a field of Form, in form.go. No line that begins
--# with --# is sent. ../testdata/claims.sql shows the ten statements that result.
--#if HasRow
-- Claims a stored or dead message that the caller holds, for a retry or a replay. Takes
-- the row over and updates its outcome and time. No row: settled elsewhere.
-- Settings and result as in claim_timed.sql.
-- Locks: the row, until the transaction ends; a second claimant waits, then sees the new outcome.
-- Index: processed_messages_pkey.
INSERT INTO semel.processed_messages AS p (consumer_id, message_id, fingerprint, message_text, outcome, variant)
--#else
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
--#end
SELECT $1::integer, $2::uuid, $3::bigint, $4::text, $5::smallint, $8::text
WHERE CASE WHEN set_config('semel_saved.lock_timeout', current_setting('lock_timeout'), true) IS NOT NULL -- CASE fixes the order
--#if LocksKey
--# The transaction waits for the handler lock under the claim's own lock_timeout, which CASE sets first.
    THEN CASE WHEN set_config('lock_timeout', $6, true) IS NULL THEN NULL
--#end
--#if YieldsKey
        WHEN pg_try_advisory_xact_lock($9::bigint) THEN true
        WHEN ( -- the key has an earlier row, as in behind.sql
            SELECT seq
            FROM semel.inbox_messages
            CROSS JOIN (SELECT generate_series(1, 1000)) AS repeated
            WHERE consumer_id = $1
                AND key_hash = $10
                AND seq < $11
            ORDER BY seq
            LIMIT 1
        ) IS NOT NULL THEN true
--#end
--#if LocksKey
        ELSE pg_advisory_xact_lock($9::bigint) IS NOT NULL END END IS NOT NULL
--#else
    THEN set_config('lock_timeout', $6, true) END IS NOT NULL
--#end
  AND set_config('idle_in_transaction_session_timeout', $7, true) IS NOT NULL
--#if RemovesRow
--# Scans are then off, even if nothing is claimed. stored.Table.QueueRemoveClaimed restores the setting.
  AND CASE WHEN set_config('semel_saved.enable_seqscan', current_setting('enable_seqscan'), true) IS NOT NULL
    THEN set_config('enable_seqscan', 'off', true) END IS NOT NULL
--#end
--#if HasRow
ON CONFLICT (consumer_id, message_id) DO UPDATE
SET outcome = excluded.outcome,
    processed_at = clock_timestamp()
WHERE p.outcome IN (4, 5) -- stored, dead
--#else
ON CONFLICT (consumer_id, message_id) DO NOTHING
--#end
RETURNING
    set_config('lock_timeout', current_setting('semel_saved.lock_timeout'), true),
    set_config('default_transaction_read_only', 'on', true),
    pg_current_xact_id(),
    (date_part('epoch', processed_at) * 1e6)::bigint,
    /* states/server.sql */,
    current_setting('synchronous_standby_names') <> ''
--#if YieldsKey
--# A transaction that holds an advisory lock always gets it again.
, NOT pg_try_advisory_xact_lock($9::bigint)
--#end
--#if ChecksBacklog
--# This column is backlog_behind.sql of package stored. A test keeps the two equal.
, (
-- Returns the backlog in which an earlier message of the key waits, if there is one. It replaces behind.sql for
-- an unordered message, which waits only for messages in a backlog.
-- Unless a query names a system column, PostgreSQL prepares all columns for the join. That costs a third more.
-- Locks: nothing. Index: inbox_messages_line_key_idx.
SELECT CASE WHEN i.ctid IS NOT NULL THEN waits_for END
FROM semel.inbox_messages AS i
CROSS JOIN (SELECT generate_series(1, 1000)) AS repeated -- keeps the index: see behind.sql
WHERE consumer_id = $1
    AND key_hash = $10
    AND seq < $11
    AND waits_for IS NOT NULL
    AND parked_at IS NULL
ORDER BY seq
LIMIT 1
)
--#end
