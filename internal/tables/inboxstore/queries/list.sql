-- Lists a page of the inbox between seq $5 and $6. NULL and '' match all. The fields of
-- a parked or replayed message come from its dead letter. Payloads and headers are left
-- out, because a page could hold a gigabyte.
-- Locks: nothing. Index: inbox_messages_consumer_id_key_hash_seq_idx for a key ($4),
-- inbox_messages_pkey for a message ($8), inbox_messages_dead_letter_id_idx for rows that are
-- parked, inbox_messages_consumer_id_ready_at_idx for ready rows; else the whole table.
SELECT
    i.seq, i.consumer, i.consumer_id, i.message_id, i.state, i.fingerprint,
    timestamptz_send(i.stored_at), timestamptz_send(i.ready_at), timestamptz_send(i.parked_at),
    timestamptz_send(i.first_failed_at), timestamptz_send(i.last_failed_at),
    i.attempts, coalesce(i.dead_letter_id, 0), i.errors, i.damage, coalesce(backlog.breaker, ''), timestamptz_send(backlog.since),
    i.message_text, i.raw_id, i.message_type, i.key, i.message_version, i.correlation_id, i.causation_id, i.source,
    i.content_type, timestamptz_send(i.occurred_at),
    NULL::bytea AS payload, NULL::text[] AS header_names, NULL::bytea[] AS header_values, NULL::text AS header_tags,
    i.origin_transport, i.origin_topic, i.origin_partition, i.origin_offset, i.origin_position,
    i.origin_exchange, i.origin_routing_key, timestamptz_send(i.origin_time), i.origin_redelivered, i.altered
FROM (
    SELECT
        i.seq, coalesce(c.name, '') AS consumer, i.consumer_id, i.message_id, coalesce(i.fingerprint, d.fingerprint) AS fingerprint,
        /* states/message.sql */ AS state,
        i.stored_at, i.ready_at, i.parked_at, i.first_failed_at, i.last_failed_at, i.attempts, i.dead_letter_id,
        i.key_hash, i.waits_for, i.waits_since,
        CASE
            WHEN i.parked_at IS NOT NULL THEN d.errors
            WHEN array_ndims(i.errors) = 1 THEN array_remove(i.errors, NULL)
        END AS errors,
        array_remove(ARRAY[
            CASE WHEN i.ready_at IS NULL AND i.key_hash IS NULL AND i.parked_at IS NULL THEN 'it waits for no time, and behind no other' END,
            CASE WHEN i.attempts < 0 THEN 'attempts is ' || i.attempts END,
            CASE
                WHEN i.parked_at IS NOT NULL AND i.dead_letter_id IS NULL THEN 'it is parked without a dead letter'
                WHEN i.dead_letter_id IS NOT NULL AND d.id IS NULL THEN 'there is no dead letter ' || i.dead_letter_id
                WHEN d.consumer_id <> i.consumer_id THEN 'dead letter ' || d.id || ' is another consumer''s'
                WHEN i.parked_at IS NULL AND d.redacted_at IS NOT NULL THEN 'the payload of dead letter ' || d.id || ' was deleted'
                WHEN i.parked_at IS NOT NULL AND d.state IN ('resolved', 'discarded') THEN 'it is parked, but dead letter ' || d.id || ' is ' || d.state
            END,
            CASE
                WHEN array_ndims(i.header_names) > 1 OR array_ndims(i.header_values) > 1 THEN 'its headers are no lists'
                WHEN array_position(i.header_names, NULL) IS NOT NULL THEN 'a header has no name'
                WHEN coalesce(cardinality(i.header_names), 0) <> coalesce(cardinality(i.header_values), 0)
                    THEN 'it has ' || coalesce(cardinality(i.header_names), 0) || ' names and ' || coalesce(cardinality(i.header_values), 0) || ' values of headers'
            END
        ], NULL) AS damage,
        coalesce(i.message_text, d.message_text) AS message_text, coalesce(i.raw_id, d.raw_id) AS raw_id,
        coalesce(i.message_type, d.message_type) AS message_type, coalesce(i.key, d.key) AS key,
        coalesce(i.message_version, d.message_version) AS message_version,
        coalesce(i.correlation_id, d.correlation_id) AS correlation_id, coalesce(i.causation_id, d.causation_id) AS causation_id,
        coalesce(i.source, d.source) AS source, coalesce(i.content_type, d.content_type) AS content_type,
        coalesce(i.occurred_at, d.occurred_at) AS occurred_at,
        coalesce(i.origin_transport, d.origin_transport) AS origin_transport, coalesce(i.origin_topic, d.origin_topic) AS origin_topic,
        coalesce(i.origin_partition, d.origin_partition) AS origin_partition, coalesce(i.origin_offset, d.origin_offset) AS origin_offset,
        coalesce(i.origin_position, d.origin_position) AS origin_position, coalesce(i.origin_exchange, d.origin_exchange) AS origin_exchange,
        coalesce(i.origin_routing_key, d.origin_routing_key) AS origin_routing_key, coalesce(i.origin_time, d.origin_time) AS origin_time,
        coalesce(d.origin_redelivered, i.origin_redelivered) AS origin_redelivered, coalesce(i.altered, d.altered) AS altered
    FROM semel.inbox_messages AS i
    LEFT JOIN semel.consumers AS c ON c.id = i.consumer_id
    LEFT JOIN semel.dead_letters AS d ON d.id = i.dead_letter_id
    WHERE ($1::int IS NULL OR i.consumer_id = $1)
        AND ($2::text <> 'parked' OR i.dead_letter_id IS NOT NULL AND i.parked_at IS NOT NULL)
        AND $2 <> 'scheduled'
        AND ($2 <> 'ready' OR i.ready_at <= statement_timestamp())
        AND ($4::bigint IS NULL OR i.key_hash = $4)
        AND ($5::bigint = 0 OR i.seq > $5)
        AND ($6::bigint = 0 OR i.seq < $6)
        AND ($8::uuid IS NULL OR i.message_id = $8)
        AND ($9::bigint = 0 OR i.seq = $9)
        AND ($2 = '' OR /* states/message.sql */ = $2)
        AND ($3::text = '' OR coalesce(i.message_type, d.message_type) = $3)
    ORDER BY i.seq
    LIMIT $7
) AS i
LEFT JOIN LATERAL /* states/backlog.sql */ AS backlog ON true
ORDER BY i.seq
