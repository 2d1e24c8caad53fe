-- Returns the backlog in which an earlier message of the key waits, if there is one. It replaces behind.sql for
-- an unordered message, which waits only for messages in a backlog.
-- Unless a query names a system column, PostgreSQL prepares all columns for the join. That costs a third more.
-- Locks: nothing. Index: inbox_messages_line_key_idx.
SELECT CASE WHEN i.ctid IS NOT NULL THEN waits_for END
FROM semel.inbox_messages AS i
CROSS JOIN (SELECT generate_series(1, 1000)) AS repeated -- keeps the index: see behind.sql
WHERE consumer_id = $1
    AND key_hash = $2
    AND seq < $3
    AND waits_for IS NOT NULL
    AND parked_at IS NULL
ORDER BY seq
LIMIT 1
