-- The open letters among $1, in that order. With $2, only those that still have their payload.
-- Locks nothing. Index: dead_letters_pkey.
SELECT d.id, d.consumer_id, d.message_id, d.fingerprint, d.reason = 'mismatch', coalesce(d.message_text, ''), d.key
FROM unnest($1::bigint[]) WITH ORDINALITY AS chosen (id, place)
CROSS JOIN LATERAL (SELECT * FROM semel.dead_letters AS l WHERE l.id = chosen.id LIMIT 1) AS d
WHERE d.state = 'open' AND (d.redacted_at IS NULL OR NOT $2::bool)
ORDER BY chosen.place
