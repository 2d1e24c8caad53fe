-- Claims and stores an unordered message, in a transaction of its own. It writes nothing and returns no row
-- if the id is already claimed. The same holds if $36 is set, and the server's start time and table identity
-- are not $36 and $37. A lock timeout (55P03) means that another transaction is claiming the id.
--
-- If $38 is set and the key has no other row, the row is leased to poller $38 for $39.
-- Returns the seq of a leased row or else 0, and durable.Columns.
--
-- The clock is read after the claim has given the transaction its id: see cursor.go.
-- Without NOT EXISTS, a duplicate would wait in ON CONFLICT for the worker that handles the original. If a
-- trigger drops the row, the claim alone would lose the message. The last cast then raises an error.
-- Locks: the key of the claim. Index: processed_messages_pkey, inbox_messages_pkey,
-- inbox_messages_consumer_id_key_hash_seq_idx.
WITH claimed AS (
    INSERT INTO semel.processed_messages (consumer_id, message_id, fingerprint, message_text, variant, outcome)
    SELECT $1, $3, $4, $33::text, $35::text, 4 -- stored
    WHERE set_config('lock_timeout', $34, true) IS NOT NULL
        AND coalesce(/* states/server.sql */ = timestamptz_send($36::timestamptz) || int8send($37::bigint), true)
        AND NOT EXISTS (SELECT FROM semel.processed_messages AS p WHERE p.consumer_id = $1 AND p.message_id = $3)
    ON CONFLICT (consumer_id, message_id) DO NOTHING
    RETURNING message_id, clock_timestamp() AS at, $38::uuid IS NOT NULL AND (
        SELECT i.ctid
        FROM semel.inbox_messages AS i
        CROSS JOIN (SELECT generate_series(1, 1000)) AS repeated -- keeps the index: see behind.sql
        WHERE i.consumer_id = $1 AND i.key_hash = $2::bigint
        ORDER BY i.seq
        LIMIT 1
    ) IS NULL AS is_leased
), stored AS (
    INSERT INTO semel.inbox_messages (
        consumer_id, key_hash, message_id, fingerprint, attempts, first_failed_at, errors,
        last_failed_at, stored_at, ready_at, lease_owner,
        message_text, raw_id, message_type, key, message_version, correlation_id, causation_id, source,
        content_type, occurred_at,
        payload, header_names, header_values, header_tags,
        origin_transport, origin_topic, origin_partition, origin_offset, origin_position,
        origin_exchange, origin_routing_key, origin_time, origin_redelivered, altered
    )
    SELECT
        $1::int, $2::bigint, $3::uuid, $4::bigint, $5::int, at - $6::interval, $7::text[],
        CASE WHEN $5 > 0 THEN at END, at,
        at + CASE WHEN is_leased THEN $39::interval ELSE $8::interval END, CASE WHEN is_leased THEN $38::uuid END,
        $9::text, $10::bytea, $11::text, $12::bytea, $13::bigint, $14::text, $15::text, $16::text,
        $17::text, $18::timestamptz,
        $19::bytea, $20::text[], $21::bytea[], $22::text,
        $23::text, $24::text, $25::int, $26::bigint, $27::text,
        $28::text, $29::text, $30::timestamptz, $31::boolean, $32::text
    FROM claimed
    ON CONFLICT (consumer_id, message_id) DO NOTHING
    RETURNING seq
)
SELECT
    CASE WHEN c.is_leased THEN (SELECT seq FROM stored) ELSE 0 END,
    /* states/server.sql */,
    current_setting('synchronous_standby_names') <> ''
FROM claimed AS c
WHERE CASE
    WHEN EXISTS (SELECT FROM stored) THEN true
    WHEN EXISTS (SELECT FROM semel.inbox_messages AS i WHERE i.consumer_id = $1 AND i.message_id = $3) THEN false
    ELSE ('a trigger on inbox_messages dropped the row of message ' || c.message_id)::boolean
END
