-- Sets the dead letters among $1 that are in one of the states $4 to state $2. Operator $3
-- decided so, and a trigger records that. A letter without its payload can only be discarded.
-- IS TRUE keeps the planner from scanning the index of all open letters.
-- Locks: the rows. Index: dead_letters_pkey.
UPDATE semel.dead_letters
SET state = $2::text,
    decided_by = nullif($3::text, ''),
    resolved_at = CASE WHEN $2 = 'discarded' THEN clock_timestamp() END
WHERE id = ANY ($1::bigint[])
    AND (state = ANY ($4::text[])) IS TRUE
    AND (redacted_at IS NULL OR $2 = 'discarded')
