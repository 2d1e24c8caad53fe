-- Reports whether the claim with the stamp $3 is committed.
-- Locks: nothing. Index: processed_messages_pkey.
SELECT EXISTS (
    SELECT
    FROM semel.processed_messages
    WHERE consumer_id = $1
        AND message_id = $2
        AND (date_part('epoch', processed_at) * 1e6)::bigint = $3
)
