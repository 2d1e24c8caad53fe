-- Makes the first message of a key ready, unless it is parked. An earlier statement has
-- removed its predecessor.
-- The transaction gets its id before it reads the clock, so that no poll skips the row: see cursor.go.
-- The caller holds the key's lock. Locks: the row.
-- Index: inbox_messages_consumer_id_key_hash_seq_idx, inbox_messages_pkey.
UPDATE semel.inbox_messages AS i
SET ready_at = CASE WHEN pg_current_xact_id() IS NOT NULL THEN clock_timestamp() END
WHERE i.consumer_id = $1
    AND i.message_id = (
        SELECT n.message_id
        FROM semel.inbox_messages AS n
        WHERE n.consumer_id = $1
            AND n.key_hash = $2
        ORDER BY n.seq
        LIMIT 1
    )
    AND i.ready_at IS NULL
    AND i.parked_at IS NULL
