-- Moves the timer at seq $3 into the inbox, whether it is due or not, and returns its seq there.
-- No row: it is no timer, or it was cancelled or taken.
-- Locks: the timer. Index: timers_pkey.
WITH chosen AS (
    DELETE FROM semel.timers AS t
    WHERE t.consumer_id = $1
        AND t.message_id = $2
        AND t.seq = $3
    RETURNING t.*, t.due_at AS ready_at
), admitted AS (
    /* states/timer_admitted.sql */
)
SELECT a.seq
FROM admitted AS a
