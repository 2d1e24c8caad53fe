-- Returns a sample of the records of a consumer of webhooks: each id, and whether it was imported.
-- An imported record is processed, and has no fingerprint. That of a fetched event has none either, but a variant.
-- Hashed ids are spread evenly, but sequential UUIDs can fill one end of the index. So the sample
-- takes $2 records from each end. The subquery hides that limit from the planner, which would
-- sort all records while its statistics are from before the import.
-- Locks: nothing. Index: processed_messages_pkey.
SELECT coalesce(p.message_text, p.message_id::text), p.fingerprint IS NULL AND p.variant IS NULL
FROM (
    (
        SELECT message_id, message_text, fingerprint, variant, outcome
        FROM semel.processed_messages
        WHERE consumer_id = $1
        ORDER BY message_id
        LIMIT (SELECT $2::bigint)
    )
    UNION
    (
        SELECT message_id, message_text, fingerprint, variant, outcome
        FROM semel.processed_messages
        WHERE consumer_id = $1
        ORDER BY message_id DESC
        LIMIT (SELECT $2::bigint)
    )
) AS p
WHERE p.outcome = 1
  AND EXISTS (SELECT FROM semel.consumers WHERE id = $1 AND provider_retention IS NOT NULL)
ORDER BY p.message_id
