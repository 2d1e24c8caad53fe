-- Gives the open letters among $1 the owner $3, and records the decisions of operator $2.
-- IS TRUE keeps the planner from scanning the index of all open letters.
-- Locks: the rows. Index: dead_letters_pkey.
WITH assigned AS (
    UPDATE semel.dead_letters
    SET owner = nullif($3::text, '')
    WHERE id = ANY ($1::bigint[])
        AND (state = 'open') IS TRUE
    RETURNING id, consumer_id, message_id, owner
)
INSERT INTO semel.decisions (action, decided_by, dead_letter_id, consumer_id, message_id, detail)
SELECT 'assign', nullif($2::text, ''), id, consumer_id, message_id, owner
FROM assigned
