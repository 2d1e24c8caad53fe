-- Records an operator's decision: state $4 and, for a done call, the result. It
-- applies to calls with an unknown outcome, and to done calls without a result.
-- No row: the call needs no decision or may be in progress. A lease or deadline
-- over 300 years ahead is a manual edit and is cleared. The new epoch
-- invalidates earlier owners. $7 is never NULL, even for an unnamed operator.
-- An unused call (states/unused.sql) is known to be done. It can be confirmed, which keeps its
-- result, or get a result that it lacks. Only an operator's own "done" can become "not done".
-- Locks: the row. Index: calls_pkey.
UPDATE semel.calls AS c
SET state = $4::smallint,
    result = CASE WHEN $4::smallint = 2 AND $5::bytea IS NULL THEN c.result ELSE $5::bytea END,
    result_codec = CASE WHEN $4::smallint = 2 AND $5::bytea IS NULL THEN c.result_codec ELSE $6::text END,
    entered_epoch = CASE WHEN $4::smallint = 2 AND (
        $5::bytea IS NOT NULL OR c.entered_epoch = c.epoch OR starts_with(c.error, /* states/unused_error.sql */) IS NOT TRUE
    ) THEN c.epoch + 1 END,
    done_by_operator = $4::smallint = 2 AND CASE
        WHEN c.state = 2 OR starts_with(c.error, /* states/unused_error.sql */) THEN /* states/done_by_operator.sql */
        ELSE true -- the outcome was unknown
    END,
    error = CASE -- on a done call, an error means that the result was not kept
        WHEN NOT starts_with(c.error, /* states/unused_error.sql */) THEN CASE WHEN $4::smallint <> 2 THEN c.error END
        WHEN $4::smallint = 2 AND $5::bytea IS NULL THEN nullif(replace(c.error, /* states/unused_error.sql */, ''), '')
    END,
    error_body_at = CASE WHEN $4::smallint <> 2 THEN c.error_body_at END,
    error_body = CASE WHEN $4::smallint <> 2 THEN c.error_body END,
    error_body_codec = CASE WHEN $4::smallint <> 2 THEN c.error_body_codec END,
    sent_first_at = coalesce(c.sent_first_at, CASE WHEN $4::smallint = 5 THEN c.created_at END), -- or the retry would count as the first request
    resolved_by = $7::text,
    epoch = c.epoch + 1,
    lease_owner = NULL,
    lease_until = NULL,
    deadline = CASE WHEN c.deadline <= clock_timestamp() + interval '300 years' THEN c.deadline END,
    updated_at = clock_timestamp()
WHERE c.consumer_id = $1
  AND c.message_id = $2
  AND c.step = $3
  AND (
      c.state IN (1, 4) -- started, unknown
      AND (c.lease_until IS NULL OR c.lease_until NOT BETWEEN clock_timestamp() AND clock_timestamp() + interval '300 years')
      AND (c.deadline IS NULL OR c.deadline NOT BETWEEN clock_timestamp() AND clock_timestamp() + interval '300 years')
      AND (
          starts_with(c.error, /* states/unused_error.sql */) IS NOT TRUE
          OR $4::smallint = 2 AND ($5::bytea IS NULL OR coalesce(length(c.result), 0) = 0)
          OR $4::smallint = 3 AND /* states/done_by_operator.sql */
      )
      OR c.state = 2
      AND (c.error IS NOT NULL OR coalesce(length(c.result), 0) = 0 AND length($5::bytea) > 0)
      AND $4::smallint = 2
  )
