-- Returns the index and the record of each message that another transaction has recorded.
-- It omits aliases and the rows of this transaction. The time also reveals a row that a
-- trigger wrote in a subtransaction. LIMIT forces one index lookup for each message.
-- Locks: nothing. Index: processed_messages_pkey.
SELECT m.n - 1, p.outcome, p.fingerprint, coalesce(p.variant, '')
FROM unnest($2::uuid[]) WITH ORDINALITY AS m (id, n)
CROSS JOIN LATERAL (
    SELECT outcome, fingerprint, variant
    FROM semel.processed_messages
    WHERE consumer_id = $1
        AND message_id = m.id
        AND xmin <> pg_current_xact_id()::xid
        AND processed_at <> now()
        AND (outcome = 2 AND starts_with(message_text, 'alias of ')) IS NOT TRUE
    LIMIT 1
) AS p
