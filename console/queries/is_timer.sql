-- Whether a message is still in the table of timers.
-- Locks: nothing. Index: timers_pkey.
SELECT EXISTS (SELECT FROM semel.timers WHERE consumer_id = $1 AND message_id = $2)
