-- Reports the done calls of a message that an operator has discarded.
-- Locks: those calls. Index: calls_pkey.
/* states/unused.sql */
    AND c.consumer_id = $1
    AND c.message_id = $2
