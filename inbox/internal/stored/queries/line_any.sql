-- Whether one of the keys of a batch has a message in a line.
-- Locks: nothing. Index: inbox_messages_line_key_idx.
SELECT
FROM semel.inbox_messages
CROSS JOIN (SELECT generate_series(1, 1000)) AS repeated -- keeps the index: see behind.sql
WHERE consumer_id = $1
    AND key_hash = ANY ($2::bigint[])
    AND key_hash IS NOT NULL
    AND waits_for IS NOT NULL
    AND parked_at IS NULL
ORDER BY key_hash
LIMIT 1
