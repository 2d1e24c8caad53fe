-- Returns a row if the message is unchanged since a poller took it, as remove_taken.sql defines that. If $6
-- is set, that poller must still hold the lease.
-- More than $7 attempts show that another poller has had the row meanwhile.
-- Locks: nothing. Index: inbox_messages_pkey.
SELECT
FROM semel.inbox_messages
WHERE consumer_id = $1
    AND message_id = $2
    AND seq = $3
    AND dead_letter_id IS NOT DISTINCT FROM nullif($4::bigint, 0)
    AND parked_at IS NULL
    AND (dead_letter_id IS NULL OR timestamptz_send(stored_at) = $5::bytea)
    AND ($6::uuid IS NULL OR lease_owner = $6 AND least(attempts, 1 << 30) <= $7::int)
