-- The calls of the messages $1 and $2, each with its message's position. An unused call counts as done:
-- see states/unused.sql.
-- Locks nothing. Index: calls_pkey.
SELECT
    m.number, c.step,
    CASE WHEN c.state = 4 AND starts_with(c.error, /* states/unused_error.sql */) THEN 2 ELSE c.state END::smallint,
    c.sent_first_at IS NOT NULL, c.resolved_by IS NOT NULL, coalesce(c.resolved_by, ''),
    (c.entered_epoch = c.epoch AND c.result IS NOT NULL) IS TRUE,
    CASE WHEN c.resolved_by IS NOT NULL THEN /* states/call_decisions.sql */ END
FROM unnest($1::int[], $2::text[]::uuid[]) WITH ORDINALITY AS m (consumer_id, message_id, number)
CROSS JOIN LATERAL (
    SELECT c.step, c.state, c.error, c.sent_first_at, c.resolved_by, c.entered_epoch, c.epoch, c.result
    FROM semel.calls AS c
    WHERE c.consumer_id = m.consumer_id
      AND c.message_id = m.message_id
    OFFSET 0
) AS c
ORDER BY m.number, c.step
