-- The stored message $2 of consumer $1, with the columns of open_letters.sql. The id is 0 if the message has
-- no dead letter. Its errors follow, and whether it is parked.
-- Locks nothing. Index: inbox_messages_pkey, dead_letters_pkey.
SELECT
    coalesce(d.id, 0), i.consumer_id, coalesce(d.message_id, i.message_id), coalesce(d.fingerprint, i.fingerprint),
    (d.reason = 'mismatch') IS TRUE, coalesce(d.message_text, i.message_text, ''), coalesce(d.key, i.key),
    CASE WHEN i.parked_at IS NOT NULL THEN d.errors WHEN array_ndims(i.errors) = 1 THEN array_remove(i.errors, NULL) END,
    i.parked_at IS NOT NULL
FROM semel.inbox_messages AS i
LEFT JOIN LATERAL (SELECT * FROM semel.dead_letters WHERE id = i.dead_letter_id LIMIT 1) AS d ON true
WHERE i.consumer_id = $1::int AND i.message_id = $2::uuid
