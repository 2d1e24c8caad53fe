-- Claims the messages of a batch in the order of their ids, so that claims cannot deadlock.
-- If it inserts fewer rows than messages, batch_records.sql finds the duplicates.
-- Locks: the keys of the new rows, until the transaction ends. Index: processed_messages_pkey.
INSERT INTO semel.processed_messages (consumer_id, message_id, fingerprint, message_text, variant, outcome, processed_at)
SELECT $1, m.id, m.fingerprint, m.text, m.variant, 1, now() -- processed
FROM unnest($2::uuid[], $3::bigint[], $4::text[], $5::text[]) AS m (id, fingerprint, text, variant)
ORDER BY m.id
ON CONFLICT (consumer_id, message_id) DO NOTHING
