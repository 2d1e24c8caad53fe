-- Counts the calls that need an operator.
-- Locks: nothing. Indexes: calls_open_idx, processed_messages_pkey.
SELECT count(*)
FROM semel.calls AS c
CROSS JOIN LATERAL (SELECT /* states/call.sql */ AS state) AS shown
WHERE c.state IN (1, 4) -- for the index
  AND shown.state = 4 -- unknown
