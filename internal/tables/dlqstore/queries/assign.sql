-- Sets the owner of an open or replaying letter; '' removes it. Returns whether
-- the letter was updated and whether it exists.
-- Locks: its row. Index: dead_letters_pkey.
WITH assigned AS (
    UPDATE semel.dead_letters AS d
    SET owner = nullif($2, '')
    WHERE d.id = $1
        AND d.state IN ('open', 'replaying')
    RETURNING 1
)
SELECT
    EXISTS (SELECT FROM assigned),
    EXISTS (SELECT FROM semel.dead_letters AS d WHERE d.id = $1);
