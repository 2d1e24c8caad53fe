-- Returns the outcome of each id in $2, in order: 0 for no record or an alias.
-- The subquery forces one lookup per id, also while the statistics are stale.
-- Locks: nothing. Index: processed_messages_pkey.
SELECT coalesce((
    SELECT p.outcome
    FROM semel.processed_messages AS p
    WHERE p.consumer_id = $1
      AND p.message_id = m.message_id
      AND (p.outcome = 2 AND starts_with(p.message_text, 'alias of ')) IS NOT TRUE
), 0)
FROM unnest($2::uuid[]) WITH ORDINALITY AS m (message_id, n)
ORDER BY m.n
