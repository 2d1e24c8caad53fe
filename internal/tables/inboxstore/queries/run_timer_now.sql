-- Makes a scheduled timer due. No row: there is none.
-- Locks: the timer. Index: timers_pkey.
UPDATE semel.timers AS t
SET due_at = statement_timestamp()
WHERE t.consumer_id = $1
    AND t.message_id = $2
    AND t.due_at > clock_timestamp()
RETURNING t.seq
