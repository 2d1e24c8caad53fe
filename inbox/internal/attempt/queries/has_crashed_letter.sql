-- Reports whether message $2 has an open dead letter with the reason crashed, and without a fingerprint.
-- A letter with a fingerprint does not count, because a copy must be compared with it.
-- Locks: nothing. Index: dead_letters_consumer_id_message_id_idx.
SELECT EXISTS (
    SELECT
    FROM semel.dead_letters
    WHERE consumer_id = $1
        AND message_id = $2
        AND reason = 'crashed'
        AND (state = 'open') IS TRUE -- IS TRUE keeps the planner from scanning the index of all open letters
        AND fingerprint IS NULL
)
