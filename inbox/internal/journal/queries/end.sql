-- Removes one mark. The row is locked first, so that a concurrent statement sees the
-- count that this one leaves.
-- Locks: the row. Index: attempt_journal_pkey.
WITH locked AS MATERIALIZED (
    SELECT attempts
    FROM semel.attempt_journal
    WHERE consumer_id = $1
        AND message_id = $2
    FOR UPDATE
), others AS (
    UPDATE semel.attempt_journal
    SET attempts = attempts - 1
    WHERE consumer_id = $1
        AND message_id = $2
        AND (SELECT attempts FROM locked) > 1
)
DELETE FROM semel.attempt_journal
WHERE consumer_id = $1
    AND message_id = $2
    AND (SELECT attempts FROM locked) = 1
