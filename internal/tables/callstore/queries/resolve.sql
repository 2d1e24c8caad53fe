-- Writes the Change that the rules have chosen (rules.go), if the call still has the epoch $4.
-- The new epoch invalidates earlier owners. $13 is never NULL, even for an unnamed operator.
-- Locks: the row. Index: calls_pkey.
UPDATE semel.calls AS c
SET state = $5::smallint,
    result = CASE WHEN $6::bool THEN c.result ELSE $7::bytea END,
    result_codec = CASE WHEN $6::bool THEN c.result_codec ELSE $8::text END,
    entered_epoch = CASE WHEN $9::bool THEN c.epoch + 1 END,
    done_by_operator = $10::bool,
    error = nullif($11::text, ''),
    error_body_at = CASE WHEN $5 <> 2 THEN c.error_body_at END, -- a done call has none
    error_body = CASE WHEN $5 <> 2 THEN c.error_body END,
    error_body_codec = CASE WHEN $5 <> 2 THEN c.error_body_codec END,
    sent_first_at = coalesce(c.sent_first_at, CASE WHEN $5 = 5 THEN c.created_at END), -- or a retry would count as the first request
    resolved_by = $13::text,
    epoch = c.epoch + 1,
    lease_owner = NULL,
    lease_until = NULL,
    deadline = CASE WHEN c.deadline <= clock_timestamp() + interval '300 years' THEN c.deadline END, -- a later one is a manual edit
    updated_at = CASE WHEN $12::bool THEN c.updated_at ELSE clock_timestamp() END
WHERE c.consumer_id = $1
  AND c.message_id = $2
  AND c.step = $3
  AND c.epoch = $4::bigint
