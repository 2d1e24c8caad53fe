-- As probe.sql, for the dead letters.
-- Locks: the table, ROW EXCLUSIVE.
INSERT INTO semel.dead_letters (consumer_id)
SELECT 0 WHERE false
