-- One call with its result and error body: the columns of list.sql, and then the facts for the rules.
-- A lease or deadline over 300 years ahead is a manual edit, and does not count.
-- Locks: nothing. Index: calls_pkey, processed_messages_pkey, inbox_messages_pkey, the unique indexes of dead_letters.
SELECT
    c.consumer_id, c.message_id, c.step, coalesce(n.name, ''), coalesce(c.message_text, c.message_id::text),
    shown.state, c.generation, c.attempts, c.idempotency_key, timestamptz_send(c.created_at), timestamptz_send(c.updated_at),
    timestamptz_send(coalesce(c.sent_first_at, CASE WHEN c.state IN (1, 4) THEN c.created_at END)), -- sent without its key
    timestamptz_send(c.deadline), timestamptz_send(c.lease_until),
    coalesce(greatest(c.lease_until, c.deadline) > clock_timestamp(), false) AND c.state <> 2, -- done
    c.error, c.resolved_by, coalesce(own.id, d.id), coalesce(own.state, d.state),
    c.result, c.result_codec, timestamptz_send(c.error_body_at), c.error_body, c.error_body_codec,
    c.epoch, c.state = 4 AND starts_with(c.error, /* states/unused_error.sql */) IS TRUE,
    c.state <> 2 AND (
        c.lease_until BETWEEN clock_timestamp() AND clock_timestamp() + interval '300 years'
        OR c.state IN (1, 4) AND c.deadline BETWEEN clock_timestamp() AND clock_timestamp() + interval '300 years'
    ) IS TRUE,
    c.resolved_by IS NOT NULL,
    (c.done_by_operator AND c.entered_epoch = c.epoch) IS TRUE, -- both marks end when a worker raises the epoch
    (c.entered_epoch = c.epoch) IS TRUE,
    EXISTS (
        SELECT
        FROM semel.calls AS later
        WHERE later.consumer_id = c.consumer_id
          AND later.message_id = c.message_id
          AND later.step <> c.step
          AND greatest(later.created_at, later.sent_first_at) > c.updated_at
          AND (later.state IN (1, 2, 4) OR later.state = 5 AND later.sent_first_at IS NOT NULL) -- it may have taken effect
    ),
    CASE
        WHEN p.outcome = 1 THEN 'committed'
        -- After a lease has expired, its owner may still commit. Only a replay can be stopped: see outdate_attempts.sql.
        WHEN i.lease_owner IS NOT NULL AND (i.ready_at > clock_timestamp() OR i.dead_letter_id IS NULL) THEN 'running'
        WHEN coalesce(own.state, d.state) = 'open' THEN 'dead'
        WHEN i.seq IS NOT NULL OR coalesce(own.state, d.state) = 'replaying' THEN 'waiting'
        WHEN /* states/no_effect.sql */ OR coalesce(own.state, d.state) = 'discarded' THEN 'ended'
        WHEN coalesce(own.state, d.state) = 'resolved' THEN 'committed'
        ELSE 'at source'
    END,
    coalesce(replace(c.error, /* states/unused_error.sql */, ''), ''),
    (SELECT /* states/call_decisions.sql */ FROM (SELECT c.consumer_id, c.message_id) AS m),
    p.outcome IS NOT NULL, i.seq IS NOT NULL
FROM semel.calls AS c
CROSS JOIN LATERAL (SELECT /* states/call.sql */ AS state) AS shown
LEFT JOIN semel.consumers AS n ON n.id = c.consumer_id
LEFT JOIN semel.dead_letters AS own
    ON own.consumer_id = c.consumer_id
    AND own.message_id = c.message_id
    AND own.reason <> 'mismatch'
LEFT JOIN semel.processed_messages AS p
    ON p.consumer_id = c.consumer_id
    AND p.message_id = c.message_id
LEFT JOIN semel.inbox_messages AS i
    ON i.consumer_id = c.consumer_id
    AND i.message_id = c.message_id
LEFT JOIN semel.dead_letters AS d -- the letter of a replayed mismatch has another id, but the same fingerprint
    ON own.id IS NULL
    AND d.consumer_id = p.consumer_id
    AND d.fingerprint = p.fingerprint
    AND d.reason = 'mismatch'
    AND c.message_id = /* states/mismatch_id.sql */
WHERE c.consumer_id = $1
  AND c.message_id = $2
  AND c.step = $3
