-- Moves at most $2 due timers into the inbox, the longest due first, from the time $3 on.
-- A timer whose id is there already is a copy. One whose row a trigger drops stays a timer.
-- Returns their number, and the earliest due time, or NULL.
-- The delete finds its rows by ctid, for the reason given in take.sql.
-- Locks: the timers, and passes over those that others move or cancel.
-- Index: timers_consumer_id_due_at_idx, inbox_messages_pkey.
WITH chosen AS MATERIALIZED (
    SELECT t.tableoid AS relation, t.ctid AS location, t.*
    FROM semel.timers AS t
    WHERE t.consumer_id = $1
        AND isfinite(t.due_at)
        AND t.due_at BETWEEN $3::timestamptz AND now()
    ORDER BY t.due_at
    LIMIT $2
    FOR UPDATE SKIP LOCKED
), admitted AS (
    /* states/timer_admitted.sql */
), removed AS (
    DELETE FROM semel.timers AS t
    USING chosen AS c
    WHERE t.ctid = c.location
        AND t.tableoid = c.relation
        AND CASE
            WHEN c.message_id IN (SELECT a.message_id FROM admitted AS a) THEN true
            ELSE (SELECT true FROM semel.inbox_messages AS i WHERE i.consumer_id = $1 AND i.message_id = c.message_id)
        END
    RETURNING 1
)
SELECT (SELECT count(*) FROM removed), timestamptz_send((SELECT min(c.due_at) FROM chosen AS c))
