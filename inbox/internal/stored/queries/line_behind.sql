-- Is behind.sql for an unordered message, which waits only for messages in a line. Returns that line.
-- Locks: nothing. Index: inbox_messages_line_key_idx.
SELECT waits_for
FROM semel.inbox_messages
CROSS JOIN (SELECT generate_series(1, 1000)) AS repeated -- keeps the index: see behind.sql
WHERE consumer_id = $1
    AND key_hash = $2
    AND seq < $3
    AND waits_for IS NOT NULL
    AND parked_at IS NULL
ORDER BY seq
LIMIT 1
