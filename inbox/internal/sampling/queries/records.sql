-- Returns those of the records $2 of consumer $1 that exist, with their times.
-- LIMIT forces one index lookup for each record, also while the statistics are stale.
-- Locks: nothing. Index: processed_messages_pkey.
SELECT m.id, timestamptz_send(p.processed_at)
FROM unnest($2::uuid[]) AS m (id)
CROSS JOIN LATERAL (
    SELECT processed_at
    FROM semel.processed_messages
    WHERE consumer_id = $1::int
        AND message_id = m.id
    LIMIT 1
) AS p
