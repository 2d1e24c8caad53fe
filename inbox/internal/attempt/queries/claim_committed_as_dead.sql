-- Claims a message for its dead letter after its handler committed the claim with
-- the stamp $3. No row: the dead letter is written already.
-- Locks: the row. Index: processed_messages_pkey.
UPDATE semel.processed_messages
SET outcome = 5, -- dead
    processed_at = clock_timestamp()
WHERE consumer_id = $1
    AND message_id = $2
    AND (date_part('epoch', processed_at) * 1e6)::bigint = $3
