-- The ids of the last $2 events with aggregate id $1, and of those with correlation id $1.
-- The search is complete.
-- Locks: nothing. Index: the optional outbox_aggregateid_idx and outbox_correlation_id_idx.
SELECT
    ARRAY(SELECT id::text FROM semel.outbox WHERE aggregateid = $1::text ORDER BY seq DESC LIMIT $2::int)
        || ARRAY(SELECT id::text FROM semel.outbox WHERE correlation_id = $1::text ORDER BY seq DESC LIMIT $2::int),
    false
