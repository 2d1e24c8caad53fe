-- At most $3 calls of each message in $1 and $2.
-- Locks: nothing. Index: calls_pkey, processed_messages_pkey.
SELECT
    m.number, row_number() OVER (PARTITION BY m.number ORDER BY c.created_at),
    c.step,
    CASE c.state WHEN 1 THEN 'started' WHEN 2 THEN 'done' WHEN 3 THEN 'failed' WHEN 4 THEN 'unknown' WHEN 5 THEN 'ready' ELSE 'state ' || c.state END,
    c.idempotency_key, left(coalesce(c.error, ''), 2000), coalesce(c.resolved_by, ''), c.attempts, c.generation,
    timestamptz_send(c.created_at), timestamptz_send(c.updated_at), coalesce(c.message_text, ''),
    c.state = 4 AND starts_with(c.error, /* states/unused_error.sql */) IS TRUE,
    c.state = 2 AND c.done_by_operator IS FALSE
FROM unnest($1::int[], $2::uuid[]) WITH ORDINALITY AS m (consumer_id, message_id, number)
CROSS JOIN LATERAL (
    SELECT c.step, /* states/call.sql */ AS state, c.idempotency_key, c.error, c.resolved_by, c.attempts, c.generation, c.created_at, c.updated_at, c.message_text,
        c.done_by_operator
    FROM semel.calls AS c
    WHERE c.consumer_id = m.consumer_id AND c.message_id = m.message_id
    ORDER BY c.step
    LIMIT $3::int
) AS c
ORDER BY 1, 2
