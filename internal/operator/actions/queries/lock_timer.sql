-- Locks a timer if it was last set at $3, and is due at $4.
-- Locks: the timer. Index: timers_pkey.
SELECT
FROM semel.timers
WHERE consumer_id = $1
    AND message_id = $2
    AND set_at = $3::timestamptz
    AND due_at = $4::timestamptz
FOR UPDATE
