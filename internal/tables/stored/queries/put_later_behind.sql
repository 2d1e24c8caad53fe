-- Follows put_behind.sql for message $2. If that row was ready before its turn, so are probably the next ones of
-- its key, as after a burst of StoreTx. This puts the ready ones among the next 1,000 behind at once, so that
-- the pollers need not take and return each.
-- The update finds its rows by ctid, for the reason given in take.sql.
-- The caller holds the key's lock. Locks: the rows, and passes over those that others hold.
-- Index: inbox_messages_pkey, inbox_messages_consumer_id_key_hash_seq_idx.
UPDATE semel.inbox_messages AS i
SET ready_at = NULL
FROM (
    SELECT n.tableoid AS relation, n.ctid AS location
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
        AND CASE WHEN r.lease_owner IS NULL AND r.waits_for IS NULL THEN r.ready_at <= now() END
    FOR UPDATE SKIP LOCKED
) AS ready
WHERE i.ctid = ready.location
    AND i.tableoid = ready.relation
