-- The first $3 messages in backlog $2 of consumer $1. Each has the number of those behind its key, up to $4.
-- Locks: nothing. Index: inbox_messages_line_idx, inbox_messages_behind_idx.
SELECT
    coalesce(i.message_text, d.message_text, i.message_id::text), left(coalesce(i.message_type, d.message_type, ''), 1024),
    substring(coalesce(i.key, d.key) FOR 1024), timestamptz_send(coalesce(i.waits_since, i.stored_at)),
    (
        SELECT count(*)
        FROM (
            SELECT
            FROM semel.inbox_messages AS b
            WHERE b.consumer_id = $1 AND b.key_hash = i.key_hash AND b.seq > i.seq AND b.ready_at IS NULL AND b.parked_at IS NULL
            ORDER BY b.seq
            LIMIT $4::int
        ) AS behind
    )
FROM (
    SELECT seq, message_id, message_text, message_type, key, key_hash, dead_letter_id, stored_at, waits_since, waits_until
    FROM semel.inbox_messages
    WHERE consumer_id = $1::int AND waits_for = $2::text AND ready_at IS NOT NULL
    ORDER BY waits_until, seq
    LIMIT $3::int
) AS i
LEFT JOIN semel.dead_letters AS d ON d.id = i.dead_letter_id
ORDER BY i.waits_until, i.seq
