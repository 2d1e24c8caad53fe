-- The message ids of those dead letters $1 that came from the transport $2.
-- Locks nothing. Index: dead_letters_pkey.
SELECT coalesce(d.message_text, '')
FROM unnest($1::bigint[]) AS chosen (id)
CROSS JOIN LATERAL (SELECT * FROM semel.dead_letters AS l WHERE l.id = chosen.id LIMIT 1) AS d
WHERE d.origin_transport = $2::text
