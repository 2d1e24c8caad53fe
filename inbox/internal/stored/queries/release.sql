-- Ends the leases of unhandled messages. They become ready and do not count as
-- abandoned.
-- Locks: the rows. Index: inbox_messages_pkey.
UPDATE semel.inbox_messages
SET ready_at = clock_timestamp(),
    lease_owner = NULL
WHERE consumer_id = $1
    AND message_id = ANY ($2::uuid[])
    AND lease_owner = $3
