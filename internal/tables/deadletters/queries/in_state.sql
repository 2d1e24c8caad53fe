-- The dead letters among $1 that are in one of the states $2.
-- IS TRUE keeps the planner from scanning the index of all open letters.
-- Locks: nothing. Index: dead_letters_pkey.
SELECT id
FROM semel.dead_letters
WHERE id = ANY ($1::bigint[])
    AND (state = ANY ($2::text[])) IS TRUE
