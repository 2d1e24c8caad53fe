-- Leases the call of consumer $1, message $2 and step $3 to owner $5 for $6. A
-- new row also records the intent, with key $8 and a deadline after $7. $7 is
-- NULL if the provider or a condition is asked before anything is sent.
-- $9 is the hash of the message's key.
-- Always returns one row: the message's outcome (NULL if it has none) and the
-- call. taken is false if the call is done or leased, or the message is
-- settled. The call's columns are NULL if another worker inserted it
-- concurrently.
-- Only a new row has epoch 1. The column after the error says that the former
-- owner has not released its lease: the subquery still sees the old row.
-- The last two columns name the server and say whether it has a synchronous
-- standby. The commit does not wait for that standby: the ledger does.
-- Locks: the row, for as long as the statement runs.
-- Index: calls_pkey, processed_messages_pkey.
WITH seen AS MATERIALIZED (
    SELECT p.outcome
    FROM semel.processed_messages AS p
    WHERE p.consumer_id = $1::int
      AND p.message_id = $2::uuid
      AND (p.outcome = 2 AND starts_with(p.message_text, 'alias of ')) IS NOT TRUE -- an alias is not an outcome
), taken AS (
    INSERT INTO semel.calls AS c (
        consumer_id, message_id, step, message_text, lease_owner, lease_until,
        deadline, sent_first_at, attempts, state, idempotency_key, key_hash
    )
    SELECT
        $1::int, $2::uuid, $3::text, $4::text, $5::uuid, clock_timestamp() + $6::interval,
        clock_timestamp() + $7::interval,
        CASE WHEN $7::interval IS NOT NULL THEN clock_timestamp() END,
        CASE WHEN $7::interval IS NOT NULL THEN 1 ELSE 0 END,
        CASE WHEN $7::interval IS NOT NULL THEN 1 ELSE 5 END, -- started, ready
        $8::text, $9::bigint
    WHERE NOT EXISTS (
        SELECT
        FROM seen AS s
        WHERE s.outcome NOT IN (4, 5) -- stored, dead
    )
    ON CONFLICT (consumer_id, message_id, step) DO UPDATE
    SET lease_owner = excluded.lease_owner,
        lease_until = excluded.lease_until,
        key_hash = excluded.key_hash,
        epoch = c.epoch + 1
    WHERE c.state <> 2 -- done
      AND (c.lease_until IS NULL OR c.lease_until <= clock_timestamp())
    RETURNING c.state, c.generation, c.epoch, c.attempts, c.idempotency_key, c.created_at, c.sent_first_at, c.deadline, c.error
)
SELECT
    (SELECT s.outcome FROM seen AS s), timestamptz_send(clock_timestamp()),
    t.taken, t.state, t.generation, t.epoch, t.attempts, t.idempotency_key, timestamptz_send(t.created_at),
    timestamptz_send(t.sent_first_at), timestamptz_send(t.deadline),
    t.result, t.result_codec, t.error,
    CASE WHEN t.taken AND t.epoch > 1 THEN EXISTS (
        SELECT
        FROM semel.calls AS c
        WHERE c.consumer_id = $1::int
          AND c.message_id = $2::uuid
          AND c.step = $3::text
          AND c.lease_owner IS NOT NULL
    ) ELSE false END,
    timestamptz_send(pg_catalog.pg_postmaster_start_time()),
    CASE WHEN pg_catalog.current_setting('synchronous_standby_names') <> '' THEN pg_catalog.set_config('synchronous_commit', 'local', true) END IS NOT NULL
FROM (VALUES (1)) AS one (n)
LEFT JOIN (
    SELECT
        true AS taken, k.state, k.generation, k.epoch, k.attempts, k.idempotency_key, k.created_at, k.sent_first_at, k.deadline,
        NULL::bytea AS result, NULL::text AS result_codec, k.error
    FROM taken AS k
    UNION ALL
    SELECT
        false, c.state, c.generation, c.epoch, c.attempts, c.idempotency_key, c.created_at, c.sent_first_at, c.deadline,
        c.result, c.result_codec, c.error
    FROM semel.calls AS c
    WHERE c.consumer_id = $1::int
      AND c.message_id = $2::uuid
      AND c.step = $3::text
      AND NOT EXISTS (SELECT FROM taken)
) AS t ON true
