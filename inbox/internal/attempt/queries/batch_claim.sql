-- Claims the messages of a batch in the given order. Shorter arrays are filled with NULL.
-- If it inserts fewer rows than messages, batch_records.sql finds the duplicates.
-- Locks: the keys of the new rows, until the transaction ends. Index: processed_messages_pkey.
INSERT INTO semel.processed_messages (consumer_id, message_id, fingerprint, message_text, variant, outcome, processed_at)
SELECT $1, unnest($2::uuid[]), unnest($3::bigint[]), unnest($4::text[]), unnest($5::text[]), 1, now() -- processed
ON CONFLICT (consumer_id, message_id) DO NOTHING
