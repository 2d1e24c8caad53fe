-- Readies at most $2 messages that wait behind others, for a consumer that has turned
-- ordering off. Using stored_at keeps the order of each key. Messages in a backlog go on waiting.
-- The update finds its rows by ctid, for the reason given in take.sql. IS TRUE prevents
-- a join, for which the planner would scan the whole table.
-- Locks: the rows. Index: inbox_messages_behind_idx.
WITH waiting AS MATERIALIZED (
    SELECT b.tableoid AS relation, b.ctid AS location
    FROM semel.inbox_messages AS b
    WHERE b.consumer_id = $1
        AND b.key_hash IS NOT NULL
        AND b.ready_at IS NULL
        AND b.parked_at IS NULL
        AND b.waits_for IS NULL
    ORDER BY b.key_hash, b.seq
    LIMIT $2
    FOR UPDATE SKIP LOCKED
)
UPDATE semel.inbox_messages AS i
SET ready_at = i.stored_at
WHERE i.ctid = ANY (ARRAY(SELECT w.location FROM waiting AS w))
    AND ((i.tableoid, i.ctid) IN (SELECT w.relation, w.location FROM waiting AS w)) IS TRUE
