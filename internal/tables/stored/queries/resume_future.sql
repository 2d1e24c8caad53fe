-- Readies at most $2 messages that were stored, or last failed, in the future: the server's
-- clock was fast then. Rising ready times keep the order of each key.
-- A message that is due well before that date was postponed after the clock's correction.
-- The update finds its rows by ctid, for the reason given in take.sql. ANY keeps the
-- planner from a join with the whole table.
-- Locks: the rows, and passes over those that others hold.
-- Index: inbox_messages_consumer_id_ready_at_idx.
WITH misdated AS MATERIALIZED (
    SELECT i.tableoid AS relation, i.ctid AS location, i.ready_at, i.seq
    FROM semel.inbox_messages AS i
    WHERE i.consumer_id = $1
        AND i.ready_at > now() + interval '1 minute'
        AND coalesce(i.last_failed_at, i.stored_at) BETWEEN now() + interval '1 minute' AND i.ready_at + interval '1 minute'
        AND i.lease_owner IS NULL
    ORDER BY i.ready_at
    LIMIT $2
    FOR UPDATE SKIP LOCKED
), numbered AS (
    SELECT m.relation, m.location, row_number() OVER (ORDER BY m.ready_at, m.seq) AS number
    FROM misdated AS m
)
UPDATE semel.inbox_messages AS i
SET ready_at = now() + n.number * interval '1 microsecond'
FROM numbered AS n
WHERE i.ctid = ANY (ARRAY(SELECT m.location FROM misdated AS m))
    AND i.ctid = n.location
    AND i.tableoid = n.relation
