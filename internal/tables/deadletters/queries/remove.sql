-- Moves the message at seq $3 into a dead letter that operator $4 has discarded; $5 are its errors.
-- The payload is copied as stored, so no codec is needed. No row: the message left or died.
-- A closed dead letter can outlive the record of its id; this copy then replaces its content.
-- The caller holds the claim and the key's lock. Locks: the row, the dead letter.
-- Index: inbox_messages_pkey, dead_letters_consumer_id_message_id_idx.
WITH removed AS (
    DELETE FROM semel.inbox_messages AS i
    WHERE i.consumer_id = $1
        AND i.message_id = $2
        AND i.seq = $3
        AND i.dead_letter_id IS NULL
    RETURNING i.*
)
INSERT INTO semel.dead_letters AS d (
    consumer_id, message_id, reason, state, decided_by, resolved_at, attempts, errors,
    fingerprint, message_text, raw_id, message_type, key, message_version, correlation_id, causation_id, source,
    content_type, occurred_at, payload, header_names, header_values, header_tags, origin_transport, origin_topic,
    origin_partition, origin_offset, origin_position, origin_exchange, origin_routing_key, origin_time,
    origin_redelivered, altered, routed
)
SELECT
    consumer_id, message_id, 'removed', 'discarded', nullif($4::text, ''), clock_timestamp(), greatest(attempts, 0),
    ARRAY['an operator removed it from the inbox'] || $5::text[],
    fingerprint, message_text, raw_id, message_type, key, message_version, correlation_id, causation_id, source,
    content_type, occurred_at, payload, header_names, header_values, header_tags, origin_transport, origin_topic,
    origin_partition, origin_offset, origin_position, origin_exchange, origin_routing_key, origin_time,
    origin_redelivered, altered, routed
FROM removed
ON CONFLICT (consumer_id, message_id) WHERE reason <> 'mismatch' DO UPDATE
SET count = d.count + 1, redacted_at = NULL,
    reason = excluded.reason, state = excluded.state, decided_by = excluded.decided_by,
    resolved_at = excluded.resolved_at, attempts = excluded.attempts, errors = excluded.errors,
    last_failed_at = excluded.last_failed_at, fingerprint = excluded.fingerprint,
    message_text = excluded.message_text, raw_id = excluded.raw_id, message_type = excluded.message_type,
    key = excluded.key, message_version = excluded.message_version, correlation_id = excluded.correlation_id,
    causation_id = excluded.causation_id, source = excluded.source, content_type = excluded.content_type,
    occurred_at = excluded.occurred_at, payload = excluded.payload, header_names = excluded.header_names,
    header_values = excluded.header_values, header_tags = excluded.header_tags,
    origin_transport = excluded.origin_transport, origin_topic = excluded.origin_topic,
    origin_partition = excluded.origin_partition, origin_offset = excluded.origin_offset,
    origin_position = excluded.origin_position, origin_exchange = excluded.origin_exchange,
    origin_routing_key = excluded.origin_routing_key, origin_time = excluded.origin_time,
    origin_redelivered = excluded.origin_redelivered, altered = excluded.altered, routed = d.routed OR excluded.routed
RETURNING d.id
