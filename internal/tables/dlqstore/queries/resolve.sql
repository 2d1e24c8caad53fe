-- Records that a dead letter's message was handled. No row: it was already
-- closed.
-- Locks the row. Index: dead_letters_pkey.
UPDATE semel.dead_letters
SET state = 'resolved',
    resolved_at = clock_timestamp()
WHERE id = $1
    AND state IN ('open', 'replaying');
