-- Locks a call if it is still as the operator saw it: after $4 attempts, and done if $5 is true.
-- A done call must also have the epoch $6, unless that is 0. So must a call with an operator's result,
-- because the discard of its message makes it unknown again.
-- Locks: the call. Index: calls_pkey.
SELECT
FROM semel.calls AS c
WHERE c.consumer_id = $1
    AND c.message_id = $2
    AND c.step = $3
    AND c.attempts = $4::bigint
    AND (c.state = 2) = $5::bool -- done
    AND (c.state <> 2 AND c.entered_epoch IS DISTINCT FROM c.epoch OR $6::bigint IN (0, c.epoch))
FOR UPDATE
