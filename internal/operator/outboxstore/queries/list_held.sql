-- Lists the quarantined events if $5 is true, and otherwise the waiting events.
-- The oldest comes first.
-- Locks: nothing. Index: outbox_blocked_idx.
SELECT
    o.seq, o.id, o.shard, o.aggregatetype, o.aggregateid, o.type, o.version, o.content_type,
    timestamptz_send(o.occurred_at), o.correlation_id, o.causation_id, o.source,
    timestamptz_send(o.created_at), timestamptz_send(o.published_at), timestamptz_send(o.next_attempt_at),
    timestamptz_send(o.quarantined_at), timestamptz_send(o.discarded_at), timestamptz_send(o.first_failed_at),
    o.attempts, o.last_error,
    NULL::bytea AS payload, NULL::text[] AS header_names, NULL::bytea[] AS header_values, NULL::text AS header_tags
FROM semel.outbox AS o
WHERE o.published_at IS NULL
  AND o.discarded_at IS NULL
  AND (o.next_attempt_at IS NOT NULL OR o.quarantined_at IS NOT NULL)
  AND (o.quarantined_at IS NOT NULL) = $5
  AND ($1::text = '' OR o.aggregatetype = $1)
  AND ($2::text = '' OR o.aggregateid = $2)
  AND ($3::interval = interval '0' OR o.created_at <= clock_timestamp() - $3::interval)
ORDER BY o.seq
LIMIT $4
