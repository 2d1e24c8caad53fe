-- Readies the first of a key's messages that are in a backlog. It runs after the predecessor has committed, so
-- unlike ready_next.sql it needs no lock of the key. If the process crashes in between, resume_stuck.sql
-- readies the message.
-- The update finds its row by ctid, for the reason given in take.sql.
-- Locks: the row, unless another session holds it. Index: inbox_messages_line_key_idx.
WITH next AS MATERIALIZED (
    SELECT f.tableoid AS relation, f.ctid AS location
    FROM semel.inbox_messages AS f
    JOIN (
        SELECT tableoid AS relation, ctid AS location
        FROM semel.inbox_messages
        WHERE consumer_id = $1
            AND key_hash = $2
            AND waits_for IS NOT NULL
            AND parked_at IS NULL
        ORDER BY seq
        LIMIT 1
    ) AS first ON f.ctid = first.location AND f.tableoid = first.relation
    WHERE f.ready_at IS NULL
    FOR UPDATE OF f SKIP LOCKED
)
UPDATE semel.inbox_messages AS i
SET ready_at = clock_timestamp()
FROM next AS n
WHERE i.ctid = n.location
    AND i.tableoid = n.relation
