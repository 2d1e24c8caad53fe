-- Restarts the retention of the record of id $2, which a mismatch with fingerprint $3 reuses.
-- It skips a locked record: its holder gives it a new time too. If the record is purged, the
-- mismatch takes its place, with the text $4.
-- Locks: the row. Index: processed_messages_pkey.
WITH renewed AS (
    UPDATE semel.processed_messages
    SET processed_at = clock_timestamp()
    WHERE (consumer_id, message_id) = (
        SELECT consumer_id, message_id
        FROM semel.processed_messages
        WHERE consumer_id = $1
            AND message_id = $2
        FOR UPDATE SKIP LOCKED
    )
)
INSERT INTO semel.processed_messages (consumer_id, message_id, fingerprint, message_text, outcome)
SELECT $1::integer, $2::uuid, $3::bigint, $4::text, 2 -- superseded
WHERE NOT EXISTS (SELECT FROM semel.processed_messages WHERE consumer_id = $1 AND message_id = $2)
ON CONFLICT (consumer_id, message_id) DO NOTHING
