-- Scheduled timers keep their ids and times, and lose their keys, names and traces.

CREATE OR REPLACE VIEW semel.stored AS
SELECT
    i.seq,
    coalesce(c.name, 'consumer ' || i.consumer_id) AS consumer,
    coalesce(i.message_text, d.message_text, i.message_id::text) AS message,
    coalesce(i.message_type, d.message_type) AS message_type,
    CASE
        WHEN i.parked_at IS NOT NULL THEN 'parked'
        WHEN i.ready_at IS NULL THEN 'behind'
        WHEN i.ready_at <= clock_timestamp() THEN 'ready'
        WHEN i.lease_owner IS NOT NULL THEN 'taken'
        ELSE 'delayed'
    END AS state,
    semel.as_text(coalesce(i.key, d.key)) AS key,
    i.ready_at,
    i.attempts,
    i.stored_at,
    i.parked_at,
    i.first_failed_at,
    i.last_failed_at,
    i.errors,
    i.dead_letter_id,
    i.consumer_id,
    i.message_id,
    coalesce(i.correlation_id, d.correlation_id) AS correlation_id,
    octet_length(coalesce(i.payload, d.payload)) AS payload_bytes,
    semel.as_text(coalesce(i.payload, d.payload)) AS payload
FROM semel.inbox_messages AS i
LEFT JOIN semel.consumers AS c ON c.id = i.consumer_id
LEFT JOIN semel.dead_letters AS d ON d.id = i.dead_letter_id
UNION ALL
SELECT
    t.seq, coalesce(c.name, 'consumer ' || t.consumer_id), t.message_text, t.message_type,
    CASE WHEN t.due_at <= clock_timestamp() THEN 'ready' ELSE 'scheduled' END,
    NULL, t.due_at, 0, t.set_at, NULL, NULL, NULL, NULL, NULL,
    t.consumer_id, t.message_id, t.correlation_id, octet_length(t.payload), semel.as_text(t.payload)
FROM semel.timers AS t
LEFT JOIN semel.consumers AS c ON c.id = t.consumer_id;

DROP TRIGGER timer_moved ON semel.timers;
DROP FUNCTION semel.timer_moved();
DROP FUNCTION semel.schedule_timer(int, text, uuid, text, text, timestamptz, bigint, text, text, text, text, bytea, bytea, bigint, bigint, text, text, text, uuid);

DROP INDEX semel.timers_causation_id_idx;
DROP INDEX semel.inbox_messages_timer_causation_id_idx;
DROP INDEX semel.dead_letters_timer_causation_id_idx;

ALTER TABLE semel.timers
    DROP COLUMN key_hash,
    DROP COLUMN key_lock,
    DROP COLUMN key,
    DROP COLUMN name,
    DROP COLUMN traceparent,
    DROP COLUMN tracestate;
