-- The letters among $1 that job $2 may still change, in that order.
-- Locks nothing. Index: dead_letter_jobs_pkey, dead_letters_pkey.
SELECT d.id, d.consumer_id, d.message_id, d.fingerprint, d.reason = 'mismatch', coalesce(d.message_text, ''), d.key
FROM unnest($1::bigint[]) WITH ORDINALITY AS chosen (id, place)
CROSS JOIN LATERAL (SELECT * FROM semel.dead_letters AS l WHERE l.id = chosen.id LIMIT 1) AS d
JOIN semel.dead_letter_jobs AS j ON j.id = $2::bigint
WHERE /* states/job_may_change.sql */
ORDER BY chosen.place
