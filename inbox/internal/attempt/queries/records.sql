-- Returns the index and the final record of each message that has one, followed by durable.Columns.
-- It omits aliases, and the records of stored, scheduled and dead messages, which may still change.
-- A read-only server returns nothing, because it may be a former primary.
-- The subquery hides the array's length, so that the plan is kept. LIMIT forces one index
-- lookup for each message.
-- Locks: nothing. Index: processed_messages_pkey.
SELECT
    m.n - 1,
    p.outcome,
    p.fingerprint,
    coalesce(p.variant, ''),
    (SELECT /* states/server.sql */),
    (SELECT current_setting('synchronous_standby_names') <> '')
FROM unnest((SELECT $2::uuid[])) WITH ORDINALITY AS m (id, n)
CROSS JOIN LATERAL (
    SELECT outcome, fingerprint, variant
    FROM semel.processed_messages
    WHERE consumer_id = $1
        AND message_id = m.id
        AND outcome NOT IN (4, 5) -- stored, dead
        AND (outcome = 2 AND starts_with(message_text, 'alias of ')) IS NOT TRUE
    LIMIT 1
) AS p
WHERE current_setting('transaction_read_only') = 'off'
