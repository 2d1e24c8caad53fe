-- Records the outcome $3 of a message that had no effect, and marks its completed calls for an operator.
-- Locks: the record, which the claim holds, and those calls.
-- Index: processed_messages_pkey, calls_pkey.
WITH unused AS (
    /* states/unused.sql */
        AND c.consumer_id = $1
        AND c.message_id = $2
)
UPDATE semel.processed_messages AS p
SET outcome = $3
WHERE p.consumer_id = $1
    AND p.message_id = $2
