-- Returns the cutoff time of a purge, the number of blocks in table $3 of schema $2, and the
-- number of its partitions. With partitions, the blocks are those of the largest one.
-- Rows claimed later are newer than the cutoff.
-- Locks: nothing.
SELECT
    timestamptz_send(clock_timestamp() - $1::interval),
    greatest(pg_relation_size(t.relation), leaves.size) / current_setting('block_size')::bigint,
    leaves.count
FROM (SELECT format('%I.%I', $2::text, $3::text)::regclass AS relation) AS t
CROSS JOIN LATERAL (
    SELECT max(pg_relation_size(p.relid)) AS size, count(*) AS count
    FROM pg_partition_tree(t.relation) AS p
    WHERE p.isleaf
      AND p.level > 0
) AS leaves
