-- Claims many messages of one consumer for the calling transaction. Sorting by
-- id prevents deadlocks between concurrent claims. Returns one row for each
-- newly claimed id. If the input repeats an id, its first entry is recorded.
-- The rare repeat after a purge leaves that order, so it can end in a deadlock error.
-- Locks: the keys of the new rows, until the transaction ends. Index: processed_messages_pkey.
INSERT INTO semel.processed_messages (consumer_id, message_id, fingerprint, message_text, outcome, variant)
SELECT $1, m.message_id, m.fingerprint, m.message_text, $5, m.variant
FROM unnest($2::uuid[], $3::bigint[], $4::text[], $6::text[]) WITH ORDINALITY AS m (message_id, fingerprint, message_text, variant, n)
ORDER BY m.message_id, m.n
ON CONFLICT (consumer_id, message_id) DO NOTHING
RETURNING message_id
