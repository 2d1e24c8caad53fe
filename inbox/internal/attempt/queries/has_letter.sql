-- Reports whether the dead letter $1 exists, and belongs to the message $3.
-- After a failover another letter can have that id, so one of its times must
-- match too. A reopened letter has an older first time, and a further copy
-- moves the last one.
-- Locks: nothing. Index: dead_letters_pkey.
SELECT EXISTS (
    SELECT
    FROM semel.dead_letters
    WHERE id = $1
        AND consumer_id = $2
        AND message_id = $3
        AND (first_failed_at = $4::timestamptz OR last_failed_at = $5::timestamptz)
)
