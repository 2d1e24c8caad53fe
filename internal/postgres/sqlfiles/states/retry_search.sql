-- The condition that an error of the row i matches the expression $2, unless that is empty.
-- Its cause may match instead. That is slow to compute, so $2 must have a sign of a cause: see retrying.SearchPattern.
-- The last error may be the engine's count of attempts, which an operator never sees.
-- A survey, a run and a removal share it, so that all three select the same messages.
AND ($2::text = '' OR EXISTS (
    SELECT FROM unnest(i.errors) AS e WHERE e COLLATE "C" ~ $2 AND NOT starts_with(e, 'semel attempts by schedule: ')
) OR CASE WHEN starts_with($2, '(?#cause)') THEN semel.error_cause(i.errors) COLLATE "C" ~ $2 ELSE false END)
