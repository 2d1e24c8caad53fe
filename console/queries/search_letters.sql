-- The first $3 of the dead letters $1 with an error that matches the expression $2, newest first.
-- The cause may match instead: see retrying.SearchPattern.
-- Locks nothing. Index: dead_letters_pkey.
SELECT
    d.id, coalesce(c.name, ''), coalesce(d.message_text, ''), coalesce(d.message_type, ''), d.key, d.attempts,
    timestamptz_send(d.created_at), coalesce(d.errors[1], '')
FROM unnest($1::bigint[]) AS chosen (id)
CROSS JOIN LATERAL (SELECT * FROM semel.dead_letters AS l WHERE l.id = chosen.id LIMIT 1) AS d
LEFT JOIN semel.consumers AS c ON c.id = d.consumer_id
WHERE EXISTS (SELECT FROM unnest(d.errors) AS e WHERE e COLLATE "C" ~ $2::text)
    OR CASE WHEN starts_with($2, '(?#cause)') THEN semel.error_cause(d.errors) COLLATE "C" ~ $2 ELSE false END
ORDER BY d.id DESC
LIMIT $3::bigint
