-- Copies the timers of the relation chosen into the inbox, and returns their ids and new places.
-- The age of each message counts from its due time. The caller deletes the timers in the same statement.
-- The trigger timer_moved then readies a row without ready_at, if it is the first of its key.
INSERT INTO semel.inbox_messages (
    consumer_id, message_id, stored_at, ready_at, occurred_at, fingerprint, message_text, message_type,
    key, key_hash, correlation_id, causation_id, origin_transport, payload, header_names, header_values, header_tags
)
SELECT
    t.consumer_id, t.message_id, t.due_at, t.ready_at, t.set_at, t.fingerprint, t.message_text, t.message_type,
    t.key, t.key_hash, t.correlation_id, t.causation_id, 'timer', t.payload,
    /* states/timer_headers.sql */
FROM chosen AS t
ORDER BY t.due_at
ON CONFLICT (consumer_id, message_id) DO NOTHING
RETURNING message_id, seq
