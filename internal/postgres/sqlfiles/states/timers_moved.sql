-- Ends a statement whose relation due lists due timers of consumer $1, the longest due first and from the
-- time $3 on. It moves at most $2 of them into the inbox, and returns their number and their earliest due
-- time, or NULL. If the consumer is ordered ($4), a timer waits behind the stored messages of its key.
-- A timer whose id is there already is a copy. One whose row a trigger drops stays a timer.
--
-- Waiting for a key could deadlock. So its timers stay while another session holds the key, or the
-- first of them. They do not count towards $2, or they would keep all other timers out.
-- Rows are found again by ctid, for the reason given in take.sql.
locked AS MATERIALIZED (
    SELECT d.relation, d.location, l.*
    FROM due AS d
    CROSS JOIN LATERAL (
        SELECT t.*
        FROM semel.timers AS t
        WHERE t.ctid = d.location
            AND t.tableoid = d.relation
            AND t.due_at = d.due_at -- a timer that was moved meanwhile is left for the next poll
        FOR UPDATE SKIP LOCKED
    ) AS l
    WHERE CASE
        WHEN d.key_hash IS NULL THEN true
        WHEN EXISTS (
            SELECT
            FROM (
                SELECT t.tableoid AS relation, t.ctid AS location
                FROM semel.timers AS t
                WHERE t.consumer_id = $1
                    AND t.key_hash = d.key_hash
                ORDER BY t.due_at
                LIMIT 1
            ) AS first
            JOIN semel.timers AS f ON f.ctid = first.location AND f.tableoid = first.relation
            WHERE f.due_at >= $3
            FOR UPDATE OF f SKIP LOCKED
        ) THEN pg_try_advisory_xact_lock(d.key_lock)
    END
    ORDER BY d.due_at
    LIMIT $2
), chosen AS MATERIALIZED ( -- no timer overtakes an earlier one of its key that stays
    SELECT l.*, CASE WHEN l.key_hash IS NULL OR NOT $4::boolean THEN l.due_at END AS ready_at
    FROM locked AS l
    WHERE l.key_hash IS NULL OR (
        SELECT t.due_at
        FROM semel.timers AS t
        WHERE t.consumer_id = $1
            AND t.key_hash = l.key_hash
            AND t.due_at < l.due_at
            AND t.message_id NOT IN (SELECT message_id FROM locked)
        ORDER BY t.due_at
        LIMIT 1
    ) IS NULL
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
