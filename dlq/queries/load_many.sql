-- The letters among $1 whose payload has at most $2 bytes.
-- Locks nothing. Index: dead_letters_pkey.
SELECT
    d.id, coalesce(c.name, '') AS consumer, d.state, coalesce(d.owner, '') AS owner, coalesce(d.decided_by, '') AS decided_by,
    d.count, timestamptz_send(d.created_at), timestamptz_send(d.resolved_at), timestamptz_send(d.redacted_at),
    d.consumer_id, d.message_id, d.fingerprint, d.reason, d.attempts, timestamptz_send(d.first_failed_at),
    timestamptz_send(d.last_failed_at), d.errors, NULL::smallint AS outcome,
    d.message_text, d.raw_id, d.message_type, d.key, d.message_version, d.correlation_id,
    d.causation_id, d.source, d.content_type, timestamptz_send(d.occurred_at),
    d.payload, d.header_names, d.header_values, d.header_tags,
    d.origin_transport, d.origin_topic, d.origin_partition, d.origin_offset, d.origin_position,
    d.origin_exchange, d.origin_routing_key, timestamptz_send(d.origin_time), d.origin_redelivered, d.altered
FROM unnest($1::bigint[]) AS chosen (id)
CROSS JOIN LATERAL (SELECT * FROM semel.dead_letters AS l WHERE l.id = chosen.id LIMIT 1) AS d
LEFT JOIN semel.consumers AS c ON c.id = d.consumer_id
WHERE coalesce(octet_length(d.payload), 0) <= $2::bigint;
