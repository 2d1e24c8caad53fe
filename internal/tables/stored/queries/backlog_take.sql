-- Takes the messages for one fetch from backlog $2: see stored.Fetch. It leases at most $6 messages to poller $3
-- and, beyond the first, at most $7 bytes. The lease is $4, or $5 for a message that has failed.
-- Untried messages go first with $8, and the newest of them with $9.
-- Locks: the candidates, and passes over those that others hold. Index: inbox_messages_line_idx.
WITH tried AS MATERIALIZED (
    SELECT tableoid AS relation, ctid AS location, waits_until, seq, coalesce(octet_length(payload), 0) AS size
    FROM semel.inbox_messages
    WHERE consumer_id = $1
        AND waits_for = $2::text
        AND waits_until <= now()
        AND ready_at IS NOT NULL
        AND lease_owner IS NULL
    ORDER BY waits_until, seq
    LIMIT $6::bigint
    FOR UPDATE SKIP LOCKED
), oldest AS MATERIALIZED (
    SELECT tableoid AS relation, ctid AS location, waits_until, seq, coalesce(octet_length(payload), 0) AS size
    FROM semel.inbox_messages
    WHERE consumer_id = $1
        AND waits_for = $2
        AND waits_until IS NULL
        AND ready_at IS NOT NULL
        AND lease_owner IS NULL
    ORDER BY waits_until, seq
    LIMIT (SELECT CASE WHEN $9::boolean THEN 0 ELSE $6 END)
    FOR UPDATE SKIP LOCKED
), newest AS MATERIALIZED (
    SELECT tableoid AS relation, ctid AS location, waits_until, seq, coalesce(octet_length(payload), 0) AS size
    FROM semel.inbox_messages
    WHERE consumer_id = $1
        AND waits_for = $2
        AND waits_until IS NULL
        AND ready_at IS NOT NULL
        AND lease_owner IS NULL
    ORDER BY waits_until DESC, seq DESC
    LIMIT (SELECT CASE WHEN $9 THEN $6 ELSE 0 END)
    FOR UPDATE SKIP LOCKED
), ranked AS (
    SELECT c.relation, c.location, row_number() OVER by_preference AS number, sum(c.size) OVER by_preference AS upto
    FROM (TABLE tried UNION ALL TABLE oldest UNION ALL TABLE newest) AS c
    WINDOW by_preference AS (ORDER BY (c.waits_until IS NULL) <> $8::boolean, c.waits_until, c.seq)
)
UPDATE semel.inbox_messages AS i
SET ready_at = clock_timestamp() + CASE WHEN i.attempts <= 0 THEN $4::interval ELSE $5::interval END,
    lease_owner = $3
FROM ranked AS r
WHERE i.ctid = r.location
    AND i.tableoid = r.relation
    AND (r.number = 1 OR r.number <= $6 AND r.upto <= $7::bigint)
RETURNING
    i.seq, i.message_id, i.key_hash, i.fingerprint, i.dead_letter_id,
    CASE WHEN i.dead_letter_id IS NOT NULL THEN timestamptz_send(i.stored_at) END, i.attempts,
    interval_send(clock_timestamp() - i.first_failed_at), interval_send(clock_timestamp() - i.stored_at), false,
    CASE WHEN starts_with(i.errors[cardinality(i.errors)], 'semel attempts by schedule: ') THEN i.errors[cardinality(i.errors)] END,
    i.waits_for, interval_send(i.refused_for), i.is_suspect IS TRUE, i.needs_repeat IS TRUE, i.routed IS TRUE,
    interval_send(CASE WHEN isfinite(i.waits_since) THEN clock_timestamp() - i.waits_since END),
    i.message_text, i.raw_id, i.message_type, i.key, i.message_version, i.correlation_id, i.causation_id, i.source,
    i.content_type, timestamptz_send(i.occurred_at),
    i.payload, i.header_names, i.header_values, i.header_tags,
    i.origin_transport, i.origin_topic, i.origin_partition, i.origin_offset, i.origin_position,
    i.origin_exchange, i.origin_routing_key, timestamptz_send(i.origin_time), i.origin_redelivered, i.altered
