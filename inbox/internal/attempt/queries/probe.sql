-- Tests whether a write to the inbox and the journal would get its locks and privileges.
-- It inserts no row, so it draws no sequence value and fires no row trigger.
-- Locks: both tables, ROW EXCLUSIVE.
WITH stored AS (
    INSERT INTO semel.inbox_messages (consumer_id)
    SELECT 0 WHERE false
)
INSERT INTO semel.attempt_journal (consumer_id)
SELECT 0 WHERE false
