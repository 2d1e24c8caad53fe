-- Reports whether the dead letter $1 exists, and belongs to the message $3.
-- Locks: nothing. Index: dead_letters_pkey.
SELECT EXISTS (
    SELECT
    FROM semel.dead_letters
    WHERE id = $1
        AND consumer_id = $2
        AND message_id = $3
)
