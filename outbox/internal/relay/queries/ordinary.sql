-- One ordinary event of each aggregate type and type, for the $3 most frequent, with the columns of read.sql.
-- $2 is the header that marks a dead letter. It examines at most $1 rows, because no index leads to them.
-- Locks: nothing. Index: outbox_pkey.
SELECT
    o.seq, o.id, o.shard, o.aggregatetype, o.aggregateid, o.type, o.version, o.payload, o.content_type,
    timestamptz_send(CASE WHEN isfinite(o.occurred_at) THEN o.occurred_at ELSE o.created_at END), o.correlation_id, o.causation_id, o.source,
    o.header_names, o.header_values, o.header_tags, o.attempts
FROM semel.outbox AS o
WHERE o.id = ANY (ARRAY(
    SELECT min(e.id::text COLLATE "C")::uuid
    FROM (SELECT id, aggregatetype, type, header_names, discarded_at FROM semel.outbox LIMIT $1) AS e
    WHERE e.discarded_at IS NULL
      AND NOT EXISTS (SELECT FROM unnest(e.header_names) AS h (name) WHERE lower(h.name) = $2)
    GROUP BY e.aggregatetype, e.type
    ORDER BY count(*) DESC
    LIMIT $3
))
