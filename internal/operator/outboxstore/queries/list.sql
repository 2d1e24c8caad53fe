-- Lists the events in a state, highest id first. An empty state matches all.
-- Locks: nothing. Index: outbox_pkey, read backwards until there are enough.
SELECT
    o.seq, o.id, o.shard, o.aggregatetype, o.aggregateid, o.type, o.version, o.content_type,
    timestamptz_send(o.occurred_at), o.correlation_id, o.causation_id, o.source,
    timestamptz_send(o.created_at), timestamptz_send(o.published_at), timestamptz_send(o.next_attempt_at),
    timestamptz_send(o.quarantined_at), timestamptz_send(o.discarded_at), timestamptz_send(o.first_failed_at),
    o.attempts, o.last_error,
    NULL::bytea AS payload, NULL::text[] AS header_names, NULL::bytea[] AS header_values, NULL::text AS header_tags
FROM semel.outbox AS o
WHERE (
    $5::text = ''
    OR ($5 = 'published' AND o.published_at IS NOT NULL)
    OR ($5 = 'discarded' AND o.discarded_at IS NOT NULL AND o.published_at IS NULL)
)
  AND ($1::text = '' OR o.aggregatetype = $1)
  AND ($2::text = '' OR o.aggregateid = $2)
  AND ($3::interval = interval '0' OR o.created_at <= clock_timestamp() - $3::interval)
ORDER BY o.id DESC
LIMIT $4
