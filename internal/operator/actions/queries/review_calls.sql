-- The calls of the messages $1 and $2 that the provider has or may have carried out: each message's
-- position, the step, whether that is certain, and whether it awaits an operator. An unused call is
-- certain: see states/unused.sql.
-- Locks nothing. Index: calls_pkey.
SELECT m.number, c.step, c.state = 2 OR starts_with(c.error, /* states/unused_error.sql */) IS TRUE, c.state <> 5
FROM unnest($1::int[], $2::text[]::uuid[]) WITH ORDINALITY AS m (consumer_id, message_id, number)
CROSS JOIN LATERAL (
    SELECT c.step, c.state, c.error
    FROM semel.calls AS c
    WHERE c.consumer_id = m.consumer_id
      AND c.message_id = m.message_id
      AND (c.state IN (1, 2, 4) OR c.state = 5 AND c.sent_first_at IS NOT NULL) -- started, done, unknown; ready for a retry
    OFFSET 0
) AS c
ORDER BY m.number, c.step
