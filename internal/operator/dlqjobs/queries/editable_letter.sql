-- The letter $1 with the columns of open_letters.sql, if it is open and still has its payload.
-- Locks nothing. Index: dead_letters_pkey.
SELECT d.id, d.consumer_id, d.message_id, d.fingerprint, d.reason = 'mismatch', coalesce(d.message_text, ''), d.key
FROM (SELECT * FROM semel.dead_letters WHERE id = $1::bigint LIMIT 1) AS d
WHERE d.state = 'open' AND d.redacted_at IS NULL
