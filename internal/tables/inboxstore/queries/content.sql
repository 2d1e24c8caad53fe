-- Returns a stored message or a timer, with its payload and headers.
-- Locks: nothing. Index: inbox_messages_pkey, timers_pkey.
SELECT
    i.message_text, i.raw_id, i.message_type, i.key, i.message_version, i.correlation_id, i.causation_id, i.source,
    i.content_type, timestamptz_send(i.occurred_at),
    i.payload, i.header_names, i.header_values, i.header_tags,
    i.origin_transport, i.origin_topic, i.origin_partition, i.origin_offset, i.origin_position,
    i.origin_exchange, i.origin_routing_key, timestamptz_send(i.origin_time), i.origin_redelivered, i.altered
FROM semel.inbox_messages AS i
WHERE i.consumer_id = $1
    AND i.message_id = $2
UNION ALL
SELECT
    t.message_text, NULL, t.message_type, t.key, NULL, t.correlation_id, t.causation_id, NULL,
    NULL, timestamptz_send(t.set_at),
    t.payload,
    /* states/timer_headers.sql */,
    'timer', NULL, NULL, NULL, NULL,
    NULL, NULL, NULL, false, NULL
FROM semel.timers AS t
WHERE t.consumer_id = $1
    AND t.message_id = $2
LIMIT 1
