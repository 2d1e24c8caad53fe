-- Lists calls, newest first, without results and error bodies.
-- An empty filter matches all.
-- $3 selects started and unknown calls without an active lease. A lease of over
-- 300 years can only be a manual edit, so $3 selects that call too.
-- $5 also selects the mismatches that have reused one of its ids.
-- Locks: nothing. Index: calls_open_idx for started and unknown calls,
-- calls_pkey for one message, otherwise a table scan.
SELECT
    c.consumer_id, c.message_id, c.step, coalesce(n.name, ''), coalesce(c.message_text, c.message_id::text),
    c.shown_state, c.generation, c.attempts, c.idempotency_key, timestamptz_send(c.created_at), timestamptz_send(c.updated_at),
    timestamptz_send(coalesce(c.sent_first_at, CASE WHEN c.state IN (1, 4) THEN c.created_at END)), -- sent without its key
    timestamptz_send(c.deadline), timestamptz_send(c.lease_until),
    coalesce(greatest(c.lease_until, c.deadline) > clock_timestamp(), false) AND c.state <> 2, -- done
    c.error, c.resolved_by, coalesce(own.id, d.id), coalesce(own.state, d.state),
    NULL::bytea, c.result_codec, timestamptz_send(c.error_body_at), NULL::bytea, c.error_body_codec,
    c.epoch, c.state = 4 AND starts_with(c.error, /* states/unused_error.sql */) IS TRUE
FROM (
    SELECT c.*, shown.state AS shown_state
    FROM semel.calls AS c
    CROSS JOIN LATERAL (SELECT /* states/call.sql */ AS state) AS shown
    WHERE ($1::int IS NULL OR c.consumer_id = $1)
      AND ($2::smallint IS NULL OR c.state IN (1, $2) AND shown.state = $2)
      AND (NOT $3::bool OR c.state IN (1, 4) AND (c.lease_until IS NULL OR c.lease_until NOT BETWEEN clock_timestamp() AND clock_timestamp() + interval '300 years'))
      AND ($4::text = '' OR c.step = $4)
      AND ($5::uuid[] IS NULL OR c.message_id = ANY ($5 || ARRAY(
          SELECT /* states/mismatch_id.sql */
          FROM semel.dead_letters AS d
          WHERE ($1 IS NULL OR d.consumer_id = $1)
            AND d.message_id = ANY ($5)
            AND d.reason = 'mismatch'
            AND (d.state <> 'open' OR d.last_failed_at > d.created_at) -- it may have run
      )))
    ORDER BY c.created_at DESC, c.message_id, c.step
    LIMIT $6
) AS c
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
ORDER BY c.created_at DESC, c.message_id, c.step
