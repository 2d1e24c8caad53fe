-- The facts about the dead letters $1 that warnings need. The fourth column is the id under which a
-- letter's message makes its calls, and the fifth its id as text, if it came from the transport $2. The last
-- column says whether it lacks the key by which its consumer orders messages.
-- Locks nothing. Index: dead_letters_pkey.
SELECT
    d.id, coalesce((SELECT n.name FROM semel.consumers AS n WHERE n.id = d.consumer_id), ''), d.consumer_id,
    CASE WHEN d.reason = 'mismatch' THEN coalesce(/* states/mismatch_id.sql */, d.message_id) ELSE d.message_id END,
    CASE WHEN d.origin_transport = $2::text THEN coalesce(d.message_text, '') ELSE '' END,
    d.reason, d.redacted_at IS NOT NULL,
    coalesce(d.key, '') = '' AND d.redacted_at IS NULL AND d.origin_transport IS DISTINCT FROM $2
        AND (SELECT n.settings ->> 'ordering' IN ('strict', 'via_inbox') FROM semel.consumers AS n WHERE n.id = d.consumer_id) IS TRUE
FROM unnest($1::bigint[]) AS chosen (id)
CROSS JOIN LATERAL (SELECT * FROM semel.dead_letters AS l WHERE l.id = chosen.id LIMIT 1) AS d
ORDER BY d.id
