-- Deletes the rows of a batch that are unchanged since they were taken, as remove_taken.sql does for one. It
-- leaves out rows that replay a dead letter.
-- LIMIT forces one index lookup for each message, also while the statistics are stale.
-- The delete finds its rows by ctid, for the reason given in take.sql.
-- A row that changed after the statement began stays.
-- Locks: the rows. Index: inbox_messages_pkey.
DELETE FROM semel.inbox_messages AS i
USING unnest((SELECT $2::uuid[]), (SELECT $3::bigint[])) AS m (id, seq)
CROSS JOIN LATERAL (
    SELECT tableoid AS relation, ctid AS location
    FROM semel.inbox_messages
    WHERE consumer_id = $1
        AND message_id = m.id
        AND seq = m.seq
        AND dead_letter_id IS NULL
        AND parked_at IS NULL
    LIMIT 1
) AS h
WHERE i.ctid = h.location
    AND i.tableoid = h.relation
