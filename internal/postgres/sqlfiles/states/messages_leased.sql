-- Ends a statement whose relation due has locked some rows of the inbox. It leases them to poller $2, and
-- returns them in the order stored. Beyond the first, it leases at most $5 bytes, in the order of due.turn.
-- A row with an expired lease is abandoned: its process crashed or froze. The new lease lasts $3 for a row
-- that is abandoned or has failed, and $9 for any other.
summed AS (
    SELECT d.*, sum(d.size) OVER (ORDER BY d.turn, d.seq) AS upto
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
