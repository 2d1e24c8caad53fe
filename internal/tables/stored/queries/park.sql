-- Keeps the place of a dead message, whose content is in the dead letter. No row: the
-- poller has lost its lease.
-- The caller holds the key's lock. Locks: the row. Index: inbox_messages_pkey.
UPDATE semel.inbox_messages
SET parked_at = clock_timestamp(),
    ready_at = NULL,
    lease_owner = NULL,
    waits_for = NULL, waits_since = NULL, waits_until = NULL, refused_for = NULL, needs_repeat = NULL, is_suspect = NULL,
    dead_letter_id = $3::bigint,
    message_text = NULL, raw_id = NULL, message_type = NULL, message_version = NULL,
    correlation_id = NULL, causation_id = NULL, source = NULL, content_type = NULL, occurred_at = NULL,
    payload = NULL, header_names = NULL, header_values = NULL, header_tags = NULL,
    origin_transport = NULL, origin_topic = NULL, origin_partition = NULL, origin_offset = NULL,
    origin_position = NULL, origin_exchange = NULL, origin_routing_key = NULL, origin_time = NULL,
    altered = NULL
WHERE consumer_id = $1
    AND message_id = $2
    AND lease_owner = $4
