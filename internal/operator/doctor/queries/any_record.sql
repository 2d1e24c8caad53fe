-- Returns whether a consumer has a record of any id in $2.
-- The subquery forces one lookup per id, also while the statistics are stale.
-- Locks: nothing. Index: processed_messages_pkey.
SELECT EXISTS (
    SELECT
    FROM unnest($2::uuid[]) AS m (message_id)
    WHERE (SELECT true FROM semel.processed_messages AS p WHERE p.consumer_id = $1 AND p.message_id = m.message_id)
)
