-- A number that changes with each decision on a call of the message m. It is 0 without one. An unused call
-- counts as done, because a discard or a reopening is no such decision. The epoch of a call that is not done
-- is left out, because each attempt raises it, even one that sends nothing.
-- Index: calls_pkey.
coalesce((
    SELECT hashtextextended(string_agg(
        ROW(k.step, k.resolved_by, CASE WHEN done.is_done THEN 2 ELSE k.state END, CASE WHEN done.is_done THEN k.epoch END)::text, '' ORDER BY k.step
    ), 0)
    FROM semel.calls AS k
    CROSS JOIN LATERAL (SELECT k.state = 2 OR starts_with(k.error, /* states/unused_error.sql */) AS is_done) AS done
    WHERE k.consumer_id = m.consumer_id
      AND k.message_id = m.message_id
      AND k.resolved_by IS NOT NULL
), 0)
