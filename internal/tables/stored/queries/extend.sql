-- Extends one lease. Unlike renew.sql it waits for a lock, because the server may still be
-- rolling back the owner's attempt. The commit does not wait for the disk or a standby.
-- Locks: the row. Index: inbox_messages_pkey.
UPDATE semel.inbox_messages
SET ready_at = clock_timestamp() + $4::interval,
    routed = routed OR $5::boolean
WHERE consumer_id = $1
    AND message_id = $2
    AND lease_owner = $3
    AND (SELECT set_config('synchronous_commit', 'off', true)) IS NOT NULL
