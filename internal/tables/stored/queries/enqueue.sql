-- Queues the messages of dead letters, each in its parked place or else at the end of its
-- key. No key occurs twice. If $6 is set, that owner holds a lease for $7.
-- A replay in progress keeps its stored_at, by which its poller recognises the row.
-- The transaction gets its id before it reads the clock, so that no poll skips the row: see cursor.go.
-- The caller holds the keys' locks. Locks: the rows.
-- Index: inbox_messages_pkey, inbox_messages_consumer_id_key_hash_seq_idx, dead_letters_pkey.
INSERT INTO semel.inbox_messages AS i (consumer_id, message_id, key_hash, key, dead_letter_id, lease_owner, ready_at, place, routed)
SELECT
    $1::int, m.message_id, m.key_hash, m.key, m.letter_id, $6::uuid,
    CASE WHEN pg_current_xact_id() IS NOT NULL THEN clock_timestamp() END
        + CASE WHEN $6 IS NOT NULL THEN $7::interval ELSE interval '0' END,
    coalesce((
        SELECT CASE WHEN l.place BETWEEN 1 AND 4611686018427387903 THEN l.place ELSE 0 END
        FROM semel.inbox_messages AS l
        WHERE l.consumer_id = $1
            AND l.key_hash = m.key_hash
        ORDER BY l.seq DESC
        LIMIT 1
    ), 0) + 1,
    (SELECT d.routed FROM semel.dead_letters AS d WHERE d.id = m.letter_id)
FROM unnest($2::uuid[], $3::bigint[], $4::bytea[], $5::bigint[]) AS m (message_id, key_hash, key, letter_id)
ON CONFLICT (consumer_id, message_id) DO UPDATE
SET parked_at = NULL,
    attempts = 0,
    first_failed_at = NULL,
    last_failed_at = NULL,
    errors = NULL,
    routed = i.routed OR excluded.routed,
    stored_at = CASE WHEN i.parked_at IS NULL THEN i.stored_at ELSE clock_timestamp() END,
    dead_letter_id = excluded.dead_letter_id,
    lease_owner = excluded.lease_owner,
    ready_at = CASE
        WHEN excluded.lease_owner IS NULL AND i.parked_at IS NOT NULL AND EXISTS (
            SELECT
            FROM semel.inbox_messages AS b
            WHERE b.consumer_id = i.consumer_id
                AND b.key_hash = i.key_hash
                AND b.seq < i.seq
        ) THEN NULL
        ELSE excluded.ready_at
    END
RETURNING i.seq, timestamptz_send(i.stored_at), i.routed IS TRUE
