-- Undoes calls_unused.sql, so that the replay gets the stored results and makes no request.
-- Locks: those calls. Index: calls_pkey.
UPDATE semel.calls AS c
SET state = 2, -- done
    error = nullif(replace(c.error, /* states/unused_error.sql */, ''), '')
WHERE c.consumer_id = $1
    AND c.message_id = $2
    AND c.state = 4 -- unknown
    AND starts_with(c.error, /* states/unused_error.sql */)
