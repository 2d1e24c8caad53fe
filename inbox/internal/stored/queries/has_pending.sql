-- Whether a message that was stored at least $2 ago is ready, or leased for at most $3.
-- A message behind its key becomes ready in the transaction that removes its predecessor.
-- Locks: nothing. Index: inbox_messages_consumer_id_ready_at_idx.
SELECT
FROM semel.inbox_messages AS i
WHERE i.consumer_id = $1
    AND i.ready_at <= now() + $3::interval + interval '1 second' -- a lease may begin after now()
    AND (i.ready_at <= now() OR i.lease_owner IS NOT NULL)
    AND i.stored_at <= now() - $2::interval
ORDER BY i.ready_at
LIMIT 1
