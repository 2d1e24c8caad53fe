-- Records distinct ids as processed, with an unknown fingerprint. Like a claim, it
-- replaces an alias and leaves every other record unchanged.
-- Locks: the rows, in the order of batched claims. Index: processed_messages_pkey.
INSERT INTO semel.processed_messages AS p (consumer_id, message_id, message_text, outcome)
SELECT $1, m.message_id, m.message_text, 1
FROM unnest($2::uuid[], $3::text[]) AS m (message_id, message_text)
ORDER BY m.message_id
ON CONFLICT (consumer_id, message_id) DO UPDATE
SET outcome = excluded.outcome,
    message_text = excluded.message_text,
    fingerprint = NULL,
    processed_at = clock_timestamp()
WHERE p.outcome = 2 -- superseded
  AND starts_with(p.message_text, 'alias of ')
