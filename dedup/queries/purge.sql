-- Deletes up to $4 records older than their cutoff in the TID range [$1, $2), for the
-- consumers $5 (NULL: all). Also deletes their calls and advances the watermark.
-- Returns how many records it found and how many it deleted.
-- The relation purgeable is internal/postgres/heapwalk/purgeable.sql, with that cutoff.
-- With partitions, the range is read in each of them.
-- Locks: the rows it deletes, in the order of the table, then those of their
-- consumers, which no claim takes.
-- Index: none, a TID range scan; calls_pkey, dead_letters_consumer_id_message_id_idx.
WITH old AS MATERIALIZED (
    SELECT o.tableoid AS relation, o.ctid AS place
    FROM purgeable AS o
    WHERE o.ctid >= $1
      AND o.ctid < $2
      AND o.processed_at < $3 -- spares most rows the search for their cutoff
      AND ($5::int[] IS NULL OR o.consumer_id = ANY ($5))
    LIMIT $4
), gone AS (
    DELETE FROM semel.processed_messages AS p
    WHERE p.ctid = ANY (ARRAY(SELECT old.place FROM old))
      AND ( -- a ctid repeats in each partition
          p.tableoid = 'semel.processed_messages'::regclass
          OR (p.tableoid, p.ctid) IN (SELECT old.relation, old.place FROM old)
      )
      AND p.processed_at < $3 -- recheck: a replay may have claimed the row meanwhile
    RETURNING p.consumer_id, p.message_id, p.processed_at, p.outcome, p.message_text
), called AS MATERIALIZED ( -- one index lookup per message: OFFSET prevents a scan of all calls
    SELECT k.place
    FROM gone AS g
    CROSS JOIN LATERAL (
        SELECT c.ctid AS place
        FROM semel.calls AS c
        WHERE c.consumer_id = g.consumer_id
          AND c.message_id = g.message_id
        OFFSET 0
    ) AS k
    WHERE (g.outcome = 2 AND starts_with(g.message_text, 'alias of ')) IS NOT TRUE -- calls under an alias are another message's
), forgotten AS (
    DELETE FROM semel.calls AS o
    WHERE o.ctid = ANY (ARRAY(SELECT k.place FROM called AS k))
      AND o.state NOT IN (1, 4)
      AND NOT /* states/reopenable.sql */
), latest AS (
    SELECT g.consumer_id, max(g.processed_at) AS processed_at
    FROM gone AS g
    GROUP BY g.consumer_id
), locked AS MATERIALIZED ( -- a fixed order prevents deadlocks between purges
    SELECT c.id
    FROM semel.consumers AS c
    WHERE c.id IN (SELECT l.consumer_id FROM latest AS l)
    ORDER BY c.id
    FOR NO KEY UPDATE
), noted AS (
    UPDATE semel.consumers AS c
    SET purged_before = greatest(c.purged_before, l.processed_at)
    FROM latest AS l, locked
    WHERE c.id = l.consumer_id
      AND locked.id = c.id
)
SELECT (SELECT count(*) FROM old), (SELECT count(*) FROM gone)
