-- The edits of a dead letter, oldest first. Locks nothing. Index: dead_letter_edits_pkey.
SELECT coalesce(edited_by, ''), timestamptz_send(edited_at), payload, key_id IS NOT NULL, coalesce(key_id, ''), redacted
FROM semel.dead_letter_edits
WHERE dead_letter_id = $1
ORDER BY id
