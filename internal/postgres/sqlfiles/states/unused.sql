-- A done call is unused if its message ends without its effect. It is stored as unknown, so
-- that calls_open_idx finds it and the purge of every release keeps it. Its result stays,
-- and so does updated_at, which says when the call was done.
-- The including statement adds the conditions that select the calls c.
UPDATE semel.calls AS c
SET state = 4, -- unknown
    error = /* states/unused_error.sql */ || coalesce(c.error, ''),
    deadline = least(c.deadline, clock_timestamp())
WHERE c.state = 2 -- done
