-- Loads the given events that were published or discarded before $2, in archive
-- order. ctid and xmin identify the row version, which an update changes.
-- Locks: nothing. Index: outbox_pkey.
SELECT
    o.ctid::text, o.xmin::text, o.seq, o.id, o.aggregatetype, o.aggregateid, o.type, o.version,
    timestamptz_send(o.created_at), timestamptz_send(o.published_at), timestamptz_send(o.discarded_at),
    timestamptz_send(o.occurred_at), o.content_type, o.correlation_id, o.causation_id, o.source,
    o.payload, o.header_names, o.header_values, o.header_tags, o.attempts, o.last_error,
    timestamptz_send(o.first_failed_at), timestamptz_send(o.next_attempt_at), timestamptz_send(o.quarantined_at),
    o.lease_epoch, o.lease_attempts
FROM semel.outbox AS o
WHERE o.id = ANY ($1::uuid[])
  AND coalesce(o.published_at, o.discarded_at) < $2
ORDER BY o.seq, o.id
