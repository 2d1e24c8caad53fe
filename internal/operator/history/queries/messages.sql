-- At most $3 messages that have one of the ids $1 at one of the consumers $2, in the order
-- of $1. Each comes with its record, and its inbox row or timer. The LIMITs keep every look-up a
-- descent of an index. The subquery hides the number of consumers, so that the estimated
-- cost starts no JIT compilation.
-- Locks: nothing. Index: the primary keys, the two unique indexes of dead_letters, and
-- inbox_messages_consumer_id_key_hash_seq_idx.
SELECT
    c.id, m.id::text, coalesce((SELECT name FROM semel.consumers WHERE id = c.id), 'consumer ' || c.id),
    coalesce(p.message_text, ''),
    CASE p.outcome WHEN 1 THEN 'processed' WHEN 2 THEN 'superseded' WHEN 3 THEN 'skipped' WHEN 4 THEN 'stored' WHEN 5 THEN 'dead' ELSE '' END,
    timestamptz_send(p.processed_at), coalesce(p.fingerprint, 0),
    CASE WHEN i.seq IS NOT NULL THEN /* states/message.sql */ WHEN t.due_at IS NOT NULL THEN /* states/timer.sql */ ELSE '' END,
    timestamptz_send(coalesce(i.stored_at, t.set_at)),
    timestamptz_send(CASE WHEN i.lease_owner IS NULL AND i.ready_at > now() THEN i.ready_at WHEN t.due_at > now() THEN t.due_at END),
    coalesce((
        SELECT coalesce(first.message_text, (SELECT d.message_text FROM semel.dead_letters AS d WHERE d.id = first.dead_letter_id), first.message_id::text)
        FROM semel.inbox_messages AS first
        WHERE first.consumer_id = c.id
            AND first.key_hash = i.key_hash
            AND first.seq < i.seq
            AND i.ready_at IS NULL
            AND i.parked_at IS NULL
        ORDER BY first.seq
        LIMIT 1
    ), ''),
    coalesce(backlog.breaker, ''), timestamptz_send(backlog.since),
    left(coalesce(CASE WHEN i.origin_transport = 'timer' THEN i.causation_id END, t.causation_id, ''), 1024),
    left(coalesce(i.message_text, t.message_text, ''), 1024), left(coalesce(i.message_type, t.message_type, ''), 1024),
    substring(coalesce(i.key, t.key) FOR 1024), left(coalesce(i.correlation_id, t.correlation_id, ''), 1024)
FROM unnest($1::uuid[]) WITH ORDINALITY AS m (id, rank)
CROSS JOIN unnest((SELECT $2::int[])) AS c (id)
LEFT JOIN LATERAL (
    SELECT message_text, outcome, processed_at, fingerprint
    FROM semel.processed_messages
    WHERE consumer_id = c.id AND message_id = m.id
    LIMIT 1
) AS p ON true
LEFT JOIN LATERAL (
    SELECT
        consumer_id, seq, waits_for, waits_since, parked_at, ready_at, lease_owner, stored_at, key_hash,
        message_text, message_type, key, correlation_id, causation_id, origin_transport
    FROM semel.inbox_messages
    WHERE consumer_id = c.id AND message_id = m.id
    LIMIT 1
) AS i ON true
LEFT JOIN LATERAL /* states/backlog.sql */ AS backlog ON true
LEFT JOIN LATERAL (
    SELECT due_at, set_at, message_text, message_type, key, correlation_id, causation_id
    FROM semel.timers
    WHERE consumer_id = c.id AND message_id = m.id
    LIMIT 1
) AS t ON true
WHERE p.outcome IS NOT NULL
    OR i.seq IS NOT NULL
    OR (SELECT true FROM semel.dead_letters WHERE consumer_id = c.id AND message_id = m.id AND reason <> 'mismatch' LIMIT 1)
    OR (SELECT true FROM semel.dead_letters WHERE consumer_id = c.id AND message_id = m.id AND reason = 'mismatch' ORDER BY fingerprint LIMIT 1)
    OR (SELECT true FROM semel.calls WHERE consumer_id = c.id AND message_id = m.id ORDER BY step LIMIT 1)
    OR (SELECT true FROM semel.activity_messages WHERE consumer_id = c.id AND message_id = m.id ORDER BY id LIMIT 1)
ORDER BY m.rank, c.id
LIMIT $3::int
