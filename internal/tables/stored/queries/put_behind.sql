-- Returns a message that was taken before its turn. It becomes ready when its
-- predecessors are gone. Returns whether they are gone already.
-- The transaction gets its id before it reads the clock, so that no poll skips the row: see cursor.go.
-- The caller holds the key's lock. Locks: the row.
-- Index: inbox_messages_pkey, inbox_messages_consumer_id_key_hash_seq_idx.
UPDATE semel.inbox_messages AS i
SET lease_owner = NULL,
    routed = i.routed OR $4::boolean,
    waits_for = NULL, waits_since = NULL, waits_until = NULL, refused_for = NULL, needs_repeat = NULL, is_suspect = NULL,
    ready_at = CASE
        WHEN EXISTS (
            SELECT
            FROM semel.inbox_messages AS b
            WHERE b.consumer_id = i.consumer_id
                AND b.key_hash = i.key_hash
                AND b.seq < i.seq
        ) THEN NULL
        WHEN pg_current_xact_id() IS NOT NULL THEN clock_timestamp()
    END
WHERE i.consumer_id = $1
    AND i.message_id = $2
    AND i.lease_owner = $3
RETURNING i.ready_at IS NOT NULL
