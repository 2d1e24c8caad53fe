-- Ends a statement whose relation due has locked some rows of the inbox. It leases them to poller $2, and
-- returns them in any order. Beyond the first, it leases at most $5 bytes, in the order of due.turn.
-- A row with an expired lease is abandoned: its process crashed or froze. The new lease lasts $3 for a row
-- that is abandoned or has failed, and $9 for any other.
summed AS (
    SELECT d.*, sum(d.size) OVER (ORDER BY d.turn, d.seq) AS upto
    FROM due AS d
)
UPDATE semel.inbox_messages AS i
SET ready_at = clock_timestamp() + CASE WHEN s.lease_owner IS NULL AND i.attempts <= 0 THEN $9::interval ELSE $3::interval END,
    lease_owner = $2
FROM summed AS s
WHERE i.ctid = s.location
    AND i.tableoid = s.relation -- a ctid repeats in each partition
    AND (s.upto = s.size OR s.upto <= $5::bigint)
RETURNING
    i.seq, i.message_id, i.key_hash, i.fingerprint, i.dead_letter_id,
    CASE WHEN i.dead_letter_id IS NOT NULL THEN timestamptz_send(i.stored_at) END AS replay,
    i.attempts,
    interval_send(clock_timestamp() - i.first_failed_at) AS failing,
    interval_send(clock_timestamp() - i.stored_at) AS age,
    s.lease_owner IS NOT NULL AS abandoned,
    CASE WHEN starts_with(i.errors[cardinality(i.errors)], 'semel attempts by schedule: ') THEN i.errors[cardinality(i.errors)] END AS tallies,
    i.waits_for, interval_send(i.refused_for), i.is_suspect IS TRUE, i.needs_repeat IS TRUE, i.routed IS TRUE,
    interval_send(CASE WHEN isfinite(i.waits_since) THEN clock_timestamp() - i.waits_since END) AS in_backlog,
    i.message_text, i.raw_id, i.message_type, i.key, i.message_version, i.correlation_id, i.causation_id, i.source,
    i.content_type, timestamptz_send(i.occurred_at),
    i.payload, i.header_names, i.header_values, i.header_tags,
    i.origin_transport, i.origin_topic, i.origin_partition, i.origin_offset, i.origin_position,
    i.origin_exchange, i.origin_routing_key, timestamptz_send(i.origin_time), i.origin_redelivered, i.altered
