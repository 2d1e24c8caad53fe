-- The facts about the dead letters $1 that warnings need. The third column is the id under which a
-- letter's message makes its calls, and the fourth its id as text, if it came from the transport $2.
-- Locks nothing. Index: dead_letters_pkey.
SELECT
    coalesce((SELECT n.name FROM semel.consumers AS n WHERE n.id = d.consumer_id), ''), d.consumer_id,
    CASE WHEN d.reason = 'mismatch' THEN coalesce(/* states/mismatch_id.sql */, d.message_id) ELSE d.message_id END,
    CASE WHEN d.origin_transport = $2::text THEN coalesce(d.message_text, '') ELSE '' END,
    d.reason, d.redacted_at IS NOT NULL
FROM unnest($1::bigint[]) AS chosen (id)
CROSS JOIN LATERAL (SELECT * FROM semel.dead_letters AS l WHERE l.id = chosen.id LIMIT 1) AS d
ORDER BY d.id
