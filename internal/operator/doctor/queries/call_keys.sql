-- The $1 latest calls among the last 1,000 pages of the table, because no index has their times.
-- It adds the calls of the messages $2, for each consumer: an equal id is the usual cause of an equal key.
-- Locks: nothing. Index: calls_pkey.
SELECT c.idempotency_key, timestamptz_send(c.created_at), c.message_id, coalesce(c.message_text, c.message_id::text)
FROM (
    (
        SELECT idempotency_key, created_at, message_id, message_text
        FROM semel.calls
        WHERE ctid >= (
            SELECT format('(%s,0)', greatest(pg_relation_size(tableoid) / current_setting('block_size')::int - 1000, 0))::tid
            FROM semel.calls
            LIMIT 1
        )
        ORDER BY created_at DESC
        LIMIT $1::int
    )
    UNION
    SELECT idempotency_key, created_at, message_id, message_text
    FROM semel.calls
    WHERE consumer_id = ANY (ARRAY(SELECT id FROM semel.consumers))
        AND message_id = ANY ($2::uuid[])
) AS c
ORDER BY c.created_at DESC
