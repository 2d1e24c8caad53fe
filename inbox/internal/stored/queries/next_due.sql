-- Returns the time until the next message is ready, or NULL.
-- Locks: nothing. Index: inbox_messages_consumer_id_ready_at_idx.
SELECT interval_send(min(i.ready_at) - clock_timestamp())
FROM semel.inbox_messages AS i
WHERE i.consumer_id = $1
    AND i.ready_at IS NOT NULL
