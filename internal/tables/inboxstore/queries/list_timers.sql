-- Lists a page of timers after seq $4, with the columns of list.sql.
-- Locks: nothing. Index: timers_pkey for a message ($6), timers_consumer_id_due_at_idx for few
-- ready timers, timers_key_idx for a key ($8); else timers_seq_idx.
SELECT
    t.seq, coalesce((SELECT c.name FROM semel.consumers AS c WHERE c.id = t.consumer_id), ''), t.consumer_id, t.message_id,
    /* states/timer.sql */,
    t.fingerprint, timestamptz_send(t.set_at), timestamptz_send(t.due_at), NULL::bytea, NULL::bytea, NULL::bytea,
    0, 0::bigint, NULL::text[], '{}'::text[], '', NULL::bytea,
    t.message_text, NULL::bytea, t.message_type, t.key, NULL::bigint, t.correlation_id, t.causation_id, NULL::text,
    NULL::text, timestamptz_send(t.set_at),
    NULL::bytea, NULL::text[], NULL::bytea[], NULL::text,
    'timer', NULL::text, NULL::int, NULL::bigint, NULL::text,
    NULL::text, NULL::text, NULL::bytea, false, NULL::text
FROM semel.timers AS t
WHERE ($1::int IS NULL OR t.consumer_id = $1)
    AND ($2::text <> 'ready' OR isfinite(t.due_at) AND t.due_at <= statement_timestamp())
    AND ($2 <> 'scheduled' OR t.due_at > statement_timestamp())
    AND ($3::text = '' OR t.message_type = $3)
    AND t.seq > $4::bigint
    AND ($6::uuid IS NULL OR t.message_id = $6)
    AND ($7::bigint = 0 OR t.seq = $7)
    AND ($8::bigint IS NULL OR t.key_hash = $8)
ORDER BY t.seq
LIMIT $5
