-- Loads one event with its payload, headers and state.
-- Locks: nothing. Index: outbox_pkey.
SELECT
    o.seq, o.id, o.shard, o.aggregatetype, o.aggregateid, o.type, o.version, o.content_type,
    timestamptz_send(o.occurred_at), o.correlation_id, o.causation_id, o.source,
    timestamptz_send(o.created_at), timestamptz_send(o.published_at), timestamptz_send(o.next_attempt_at),
    timestamptz_send(o.quarantined_at), timestamptz_send(o.discarded_at), timestamptz_send(o.first_failed_at),
    o.attempts, o.last_error,
    o.payload, o.header_names, o.header_values, o.header_tags
FROM semel.outbox AS o
WHERE o.id = $1
