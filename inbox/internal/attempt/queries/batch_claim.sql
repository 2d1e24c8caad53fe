-- Claims the messages of a batch in the order of their ids, so that claims cannot deadlock.
-- Returns the index and the record of each message that it did not claim. The snapshot
-- shows only records that were committed before this statement; others have outcome 0.
-- Locks: the keys of the new rows, until the transaction ends. Index: processed_messages_pkey.
WITH claimed AS (
    INSERT INTO semel.processed_messages (consumer_id, message_id, fingerprint, message_text, variant, outcome, processed_at)
    SELECT $1, m.id, m.fingerprint, m.text, m.variant, 1, now() -- processed
    FROM unnest($2::uuid[], $3::bigint[], $4::text[], $5::text[]) AS m (id, fingerprint, text, variant)
    ORDER BY m.id
    ON CONFLICT (consumer_id, message_id) DO NOTHING
    RETURNING message_id
)
SELECT m.n - 1, coalesce(p.outcome, 0), p.fingerprint, coalesce(p.variant, '')
FROM unnest($2::uuid[]) WITH ORDINALITY AS m (id, n)
LEFT JOIN LATERAL (
    SELECT outcome, fingerprint, variant
    FROM semel.processed_messages
    WHERE consumer_id = $1
        AND message_id = m.id
        AND (outcome = 2 AND starts_with(message_text, 'alias of ')) IS NOT TRUE
    LIMIT 1
) AS p ON true
WHERE (SELECT count(*) FROM claimed) < cardinality($2::uuid[])
    AND m.id NOT IN (SELECT message_id FROM claimed)
