-- Claims and stores an unordered message, in a transaction of its own. Returns durable.Columns. It writes
-- nothing and returns no row if the id is already claimed. The same holds if $36 is set, and the server's
-- start time and table identity are not $36 and $37. A lock timeout (55P03) means that another transaction
-- is claiming the id.
--
-- Without NOT EXISTS, a duplicate would wait in ON CONFLICT for the worker that handles the original. If a
-- trigger drops the row, the claim alone would lose the message. The last cast then raises an error.
-- Locks: the key of the claim. Index: processed_messages_pkey, inbox_messages_pkey.
WITH claimed AS (
    INSERT INTO semel.processed_messages (consumer_id, message_id, fingerprint, message_text, variant, outcome)
    SELECT $1, $3, $4, $33::text, $35::text, 4 -- stored
    WHERE set_config('lock_timeout', $34, true) IS NOT NULL
        AND coalesce(/* states/server.sql */ = timestamptz_send($36::timestamptz) || int8send($37::bigint), true)
        AND NOT EXISTS (SELECT FROM semel.processed_messages AS p WHERE p.consumer_id = $1 AND p.message_id = $3)
    ON CONFLICT (consumer_id, message_id) DO NOTHING
    RETURNING message_id
), stored AS (
    INSERT INTO semel.inbox_messages (
        consumer_id, key_hash, message_id, fingerprint, attempts, first_failed_at, errors,
        last_failed_at, ready_at,
        message_text, raw_id, message_type, key, message_version, correlation_id, causation_id, source,
        content_type, occurred_at,
        payload, header_names, header_values, header_tags,
        origin_transport, origin_topic, origin_partition, origin_offset, origin_position,
        origin_exchange, origin_routing_key, origin_time, origin_redelivered, altered, routed
    )
    SELECT
        $1::int, $2::bigint, $3::uuid, $4::bigint, $5::int, clock_timestamp() - $6::interval, $7::text[],
        CASE WHEN $5 > 0 THEN clock_timestamp() END, clock_timestamp() + $8::interval,
        $9::text, $10::bytea, $11::text, $12::bytea, $13::bigint, $14::text, $15::text, $16::text,
        $17::text, $18::timestamptz,
        $19::bytea, $20::text[], $21::bytea[], $22::text,
        $23::text, $24::text, $25::int, $26::bigint, $27::text,
        $28::text, $29::text, $30::timestamptz, $31::boolean, $32::text, nullif($38::boolean, false)
    FROM claimed
    ON CONFLICT (consumer_id, message_id) DO NOTHING
    RETURNING message_id
)
SELECT
    /* states/server.sql */,
    current_setting('synchronous_standby_names') <> ''
FROM claimed AS c
WHERE CASE
    WHEN EXISTS (SELECT FROM stored) THEN true
    WHEN EXISTS (SELECT FROM semel.inbox_messages AS i WHERE i.consumer_id = $1 AND i.message_id = $3) THEN false
    ELSE ('a trigger on inbox_messages dropped the row of message ' || c.message_id)::boolean
END
