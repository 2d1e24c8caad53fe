-- Records an operator's decision about a dead letter. No row: the letter is closed, or
-- another decision came first.
-- Locks the row. Index: dead_letters_pkey.
UPDATE semel.dead_letters
SET state = $2::text,
    decided_by = nullif($3, ''),
    resolved_at = CASE WHEN $2::text = 'discarded' THEN clock_timestamp() END
WHERE id = $1
    AND state = ANY ($4::text[])
    AND (redacted_at IS NULL OR $2 = 'discarded')
