-- Follows put_behind.sql for message $2. If that row was ready before its turn, so are probably the next ones of
-- its key, as after a burst of StoreTx. This puts the ready ones among the next 1,000 behind at once, so that
-- the pollers need not take and return each.
-- Rows are found again by ctid, for the reason given in take.sql. So one that has changed meanwhile is left.
-- The caller holds the key's lock. Locks: the rows, and passes over those that others hold.
-- Index: inbox_messages_pkey, inbox_messages_consumer_id_key_hash_seq_idx.
UPDATE semel.inbox_messages AS i
SET ready_at = NULL
FROM (
    SELECT n.tableoid AS relation, n.ctid AS location,
        n.ready_at <= now() AND n.lease_owner IS NULL AND n.waits_for IS NULL AS is_free
    FROM semel.inbox_messages AS n
    WHERE n.consumer_id = $1
        AND n.key_hash = $3
        AND n.seq > (SELECT m.seq FROM semel.inbox_messages AS m WHERE m.consumer_id = $1 AND m.message_id = $2)
    ORDER BY n.seq
    LIMIT 1000
) AS next
CROSS JOIN LATERAL (
    SELECT r.tableoid AS relation, r.ctid AS location
    FROM semel.inbox_messages AS r
    WHERE r.ctid = next.location
        AND r.tableoid = next.relation
    FOR UPDATE SKIP LOCKED
) AS ready
WHERE next.is_free
    AND i.ctid = ready.location
    AND i.tableoid = ready.relation
