-- The group of dead letter $1, NULL unless it is open. No row: no such letter.
-- Locks nothing. Index: dead_letters_pkey.
SELECT group_id
FROM semel.dead_letter_deltas(ARRAY[$1::bigint])
WHERE count > 0
