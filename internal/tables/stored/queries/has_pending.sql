-- Whether a message that was stored at least $2 ago is ready, or leased for at most $3.
-- A message behind its key becomes ready in the transaction that removes its predecessor.
-- That can commit between now() and this statement's snapshot, so the statement reads the clock
-- itself. As a subquery, that time can use the index.
-- Locks: nothing. Index: inbox_messages_consumer_id_ready_at_idx.
SELECT
FROM semel.inbox_messages AS i
WHERE i.consumer_id = $1
    AND i.ready_at <= (SELECT clock_timestamp()) + $3::interval
    AND (i.ready_at <= clock_timestamp() OR i.lease_owner IS NOT NULL)
    AND i.stored_at <= now() - $2::interval
ORDER BY i.ready_at
LIMIT 1
