-- Ends the leases of unhandled messages. They become ready and do not count as
-- abandoned. One that has never failed returns to its place, before those stored later.
-- The messages $4 have reached a route.
-- Locks: the rows. Index: inbox_messages_pkey.
UPDATE semel.inbox_messages
SET ready_at = CASE WHEN attempts = 0 THEN least(stored_at, clock_timestamp()) ELSE clock_timestamp() END,
    lease_owner = NULL,
    routed = routed OR message_id = ANY ($4::uuid[])
WHERE consumer_id = $1
    AND message_id = ANY ($2::uuid[])
    AND lease_owner = $3
