-- The calls with an unknown outcome of the dead letters $1, in the order of those letters.
-- $2 is a step (empty: all). OFFSET 0 keeps the planner from reading all calls for each page.
-- Locks: nothing. Index: dead_letters_pkey, calls_pkey.
SELECT c.consumer_id, c.message_id, c.step
FROM semel.dead_letters AS d
CROSS JOIN LATERAL (
    SELECT consumer_id, message_id, step, state
    FROM semel.calls
    WHERE consumer_id = d.consumer_id AND message_id = d.message_id
    OFFSET 0
) AS c
WHERE d.id = ANY ($1::bigint[])
  AND c.state = 4 -- unknown
  AND ($2::text = '' OR c.step = $2)
ORDER BY d.id, c.step;
