-- Removes an alias, so that the message with this id can be claimed in the same
-- transaction. It skips a locked row: the claim waits for that, with its time limit.
-- The role may lack DELETE, so the row moves to an unused id until it is purged.
-- Locks: the row. Index: processed_messages_pkey.
UPDATE semel.processed_messages
SET message_id = gen_random_uuid()
WHERE (consumer_id, message_id) = (
    SELECT consumer_id, message_id
    FROM semel.processed_messages
    WHERE consumer_id = $1
        AND message_id = $2
        AND outcome = 2 -- superseded
        AND starts_with(message_text, 'alias of ')
    FOR UPDATE SKIP LOCKED
)
