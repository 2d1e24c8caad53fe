-- Records a failed replay and reopens the letter. No row: it was already
-- closed. A mismatch keeps its reason, because the reason selects the unique
-- index.
-- Locks the row. Index: dead_letters_pkey.
UPDATE semel.dead_letters
SET state = 'open',
    reason = CASE WHEN reason = 'mismatch' THEN reason ELSE $2 END,
    attempts = least(attempts::bigint + $3::int, 2147483647),
    errors = $4,
    routed = routed OR $6::boolean,
    altered = CASE WHEN strpos(altered, $5) > 0 THEN altered ELSE nullif(concat_ws(', ', altered, $5), '') END,
    last_failed_at = clock_timestamp()
WHERE id = $1
    AND state IN ('open', 'replaying');
