-- Returns a row if the decisions on the calls of message $2 are still those that the operator saw.
-- Locks nothing. The caller has locked the dead letter, so it sees each decision that has locked it before.
-- Index: calls_pkey.
SELECT
FROM (SELECT $1::int AS consumer_id, $2::uuid AS message_id) AS m
WHERE /* states/call_decisions.sql */ = $3::bigint
