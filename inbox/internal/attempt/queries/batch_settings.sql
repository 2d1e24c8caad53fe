-- Sets the limits of a batch, and the marker that dedup's claim_timed.sql explains.
-- Handlers in different batches lock shared rows in any order. The short lock_timeout
-- ends such a deadlock long before the server would detect it.
-- The first two columns identify the transaction and the rows of its claim.
-- The last two are durable.Columns.
-- Locks: the table, as a read does, so that no restore replaces it before the claim.
SELECT
    pg_current_xact_id(),
    (date_part('epoch', now()) * 1e6)::bigint,
    set_config('lock_timeout', $1, true),
    set_config('idle_in_transaction_session_timeout', $2, true),
    set_config('default_transaction_read_only', 'on', true),
    /* states/server.sql */,
    current_setting('synchronous_standby_names') <> ''
WHERE NOT EXISTS (SELECT FROM semel.processed_messages WHERE false)
