-- One call with its result and error body; the columns of list.sql.
-- Locks: nothing. Index: calls_pkey, processed_messages_pkey, the unique indexes of dead_letters.
SELECT
    c.consumer_id, c.message_id, c.step, coalesce(n.name, ''), coalesce(c.message_text, c.message_id::text),
    shown.state, c.generation, c.attempts, c.idempotency_key, timestamptz_send(c.created_at), timestamptz_send(c.updated_at),
    timestamptz_send(coalesce(c.sent_first_at, CASE WHEN c.state IN (1, 4) THEN c.created_at END)), -- sent without its key
    timestamptz_send(c.deadline), timestamptz_send(c.lease_until),
    coalesce(greatest(c.lease_until, c.deadline) > clock_timestamp(), false) AND c.state <> 2, -- done
    c.error, c.resolved_by, coalesce(own.id, d.id), coalesce(own.state, d.state),
    c.result, c.result_codec, timestamptz_send(c.error_body_at), c.error_body, c.error_body_codec,
    c.epoch, coalesce(c.entered_epoch = c.epoch, false), /* states/done_by_operator.sql */,
    c.state = 4 AND starts_with(c.error, /* states/unused_error.sql */) IS TRUE
FROM semel.calls AS c
CROSS JOIN LATERAL (SELECT /* states/call.sql */ AS state) AS shown
LEFT JOIN semel.consumers AS n ON n.id = c.consumer_id
LEFT JOIN semel.dead_letters AS own
    ON own.consumer_id = c.consumer_id
    AND own.message_id = c.message_id
    AND own.reason <> 'mismatch'
LEFT JOIN semel.processed_messages AS p
    ON own.id IS NULL
    AND p.consumer_id = c.consumer_id
    AND p.message_id = c.message_id
LEFT JOIN semel.dead_letters AS d -- the letter of a replayed mismatch has another id, but the same fingerprint
    ON d.consumer_id = p.consumer_id
    AND d.fingerprint = p.fingerprint
    AND d.reason = 'mismatch'
    AND c.message_id = /* states/mismatch_id.sql */
WHERE c.consumer_id = $1
  AND c.message_id = $2
  AND c.step = $3
