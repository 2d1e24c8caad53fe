-- Readies at most $2 messages that wait behind others, for a consumer that has turned
-- ordering off. Using stored_at keeps the order of each key.
-- Locks: the rows. Index: inbox_messages_consumer_id_key_hash_seq_idx.
UPDATE semel.inbox_messages AS i
SET ready_at = i.stored_at
WHERE i.consumer_id = $1
    AND i.message_id = ANY (ARRAY(
        SELECT b.message_id
        FROM semel.inbox_messages AS b
        WHERE b.consumer_id = $1
            AND b.key_hash IS NOT NULL
            AND b.ready_at IS NULL
            AND b.parked_at IS NULL
        ORDER BY b.key_hash, b.seq
        LIMIT $2
        FOR UPDATE SKIP LOCKED
    ))
