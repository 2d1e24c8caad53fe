-- Reports whether no message and no timer is due within $2, and no message waits behind its key or in a backlog.
-- Locks: nothing.
-- Index: inbox_messages_consumer_id_ready_at_idx, timers_consumer_id_due_at_idx, inbox_messages_behind_idx, inbox_messages_line_idx.
SELECT (
    SELECT i.ready_at
    FROM semel.inbox_messages AS i
    WHERE i.consumer_id = $1
        AND i.ready_at <= now() + $2::interval
    ORDER BY i.ready_at
    LIMIT 1
) IS NULL AND (
    SELECT t.due_at
    FROM semel.timers AS t
    WHERE t.consumer_id = $1
        AND isfinite(t.due_at)
        AND t.due_at <= now() + $2::interval
    ORDER BY t.due_at
    LIMIT 1
) IS NULL AND (
    SELECT i.key_hash
    FROM semel.inbox_messages AS i
    WHERE i.consumer_id = $1
        AND i.key_hash IS NOT NULL
        AND i.ready_at IS NULL
        AND i.parked_at IS NULL
    ORDER BY i.key_hash, i.seq
    LIMIT 1
) IS NULL AND (
    SELECT i.waits_for
    FROM semel.inbox_messages AS i
    WHERE i.consumer_id = $1
        AND i.waits_for IS NOT NULL
        AND i.ready_at IS NOT NULL
    ORDER BY i.waits_for
    LIMIT 1
) IS NULL
