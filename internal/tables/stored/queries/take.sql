-- Leases the messages that have been ready longest to poller $2. It takes at most $4 messages and, beyond
-- the first, at most $5 bytes.
--
-- A row with an expired lease is abandoned: its process crashed or froze. The new lease lasts $3 for a row
-- that is abandoned or has failed, and $9 for any other. An abandoned row that has never failed is left to
-- its owner for a further $10.
--
-- The scan begins at the floor $6: see cursor.go. A floor is valid on one server only. So if $7 is set, the
-- server's start time and table identity must be $7 and $8.
--
-- A row that changed after the statement began is left for the next one.
-- Locks: the rows it takes, and passes over those that others hold.
-- Index: inbox_messages_consumer_id_ready_at_idx.
WITH due AS MATERIALIZED (
    SELECT i.tableoid AS relation, i.ctid AS location, i.ready_at, i.seq, i.lease_owner, coalesce(octet_length(i.payload), 0) AS size
    FROM semel.inbox_messages AS i
    WHERE i.consumer_id = $1
        AND i.ready_at <= now()
        AND i.ready_at >= $6::timestamptz
        AND CASE WHEN i.lease_owner IS NOT NULL AND i.attempts <= 0 THEN i.ready_at <= now() - $10::interval ELSE true END
        AND (SELECT coalesce(/* states/server.sql */ = timestamptz_send($7::timestamptz) || int8send($8::bigint), true))
    ORDER BY i.ready_at
    LIMIT $4
    FOR UPDATE SKIP LOCKED
), summed AS (
    SELECT d.*, sum(d.size) OVER (ORDER BY d.ready_at, d.seq) AS upto
    FROM due AS d
), taken AS (
    UPDATE semel.inbox_messages AS i
    SET ready_at = clock_timestamp() + CASE WHEN s.lease_owner IS NULL AND i.attempts <= 0 THEN $9::interval ELSE $3::interval END,
        lease_owner = $2
    FROM summed AS s
    WHERE i.ctid = s.location
        AND i.tableoid = s.relation -- a ctid repeats in each partition
        AND (s.upto = s.size OR s.upto <= $5::bigint)
    RETURNING
        i.seq, i.message_id, i.key_hash, i.fingerprint, i.dead_letter_id, i.attempts, i.waits_for, i.waits_since, i.refused_for, i.is_suspect, i.needs_repeat,
        CASE WHEN i.dead_letter_id IS NOT NULL THEN timestamptz_send(i.stored_at) END AS replay,
        clock_timestamp() - i.first_failed_at AS failing,
        clock_timestamp() - i.stored_at AS age,
        s.lease_owner IS NOT NULL AS abandoned,
        CASE WHEN starts_with(i.errors[cardinality(i.errors)], 'semel attempts by schedule: ') THEN i.errors[cardinality(i.errors)] END AS tallies,
        i.message_text, i.raw_id, i.message_type, i.key, i.message_version, i.correlation_id, i.causation_id, i.source,
        i.content_type, i.occurred_at,
        i.payload, i.header_names, i.header_values, i.header_tags,
        i.origin_transport, i.origin_topic, i.origin_partition, i.origin_offset, i.origin_position,
        i.origin_exchange, i.origin_routing_key, i.origin_time, i.origin_redelivered, i.altered
)
SELECT
    t.seq, t.message_id, t.key_hash, t.fingerprint, t.dead_letter_id, t.replay, t.attempts,
    interval_send(t.failing), interval_send(t.age), t.abandoned, t.tallies, t.waits_for, interval_send(t.refused_for), t.is_suspect IS TRUE, t.needs_repeat IS TRUE,
    interval_send(CASE WHEN isfinite(t.waits_since) THEN clock_timestamp() - t.waits_since END),
    t.message_text, t.raw_id, t.message_type, t.key, t.message_version, t.correlation_id, t.causation_id, t.source,
    t.content_type, timestamptz_send(t.occurred_at),
    t.payload, t.header_names, t.header_values, t.header_tags,
    t.origin_transport, t.origin_topic, t.origin_partition, t.origin_offset, t.origin_position,
    t.origin_exchange, t.origin_routing_key, timestamptz_send(t.origin_time), t.origin_redelivered, t.altered
FROM taken AS t
ORDER BY t.seq
