-- Whether the ledger has a call of message $2 that was sent and has no outcome.
-- Locks: nothing. Index: calls_pkey.
SELECT EXISTS (
    SELECT
    FROM semel.calls
    WHERE consumer_id = $1
        AND message_id = $2
        AND state = 1 -- started
)
