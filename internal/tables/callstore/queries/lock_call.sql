-- Locks a call for a decision. The server ends the transaction if it is idle for a minute, which
-- frees the locks of a frozen process.
-- Locks: the call. Index: calls_pkey.
SELECT pg_catalog.set_config('idle_in_transaction_session_timeout', '1min', true)
FROM semel.calls
WHERE consumer_id = $1
  AND message_id = $2
  AND step = $3
FOR NO KEY UPDATE
