-- Deletes up to $4 calls older than their cutoff in the TID range [$1, $2), for the consumers
-- $5 (NULL: all). Keeps calls that have a message record, an unknown outcome or
-- a lease, and those that a reopening would need. Returns the numbers found and deleted, which
-- differ after concurrent changes.
-- Locks: the rows it deletes.
-- Index: none, a TID range scan; processed_messages_pkey, dead_letters_consumer_id_message_id_idx.
WITH old AS MATERIALIZED (
    SELECT o.ctid AS place
    FROM semel.calls AS o
    WHERE o.ctid >= $1
      AND o.ctid < $2
      AND o.updated_at < $3
      AND o.updated_at < /* states/purge_cutoff.sql */
      AND ($5::int[] IS NULL OR o.consumer_id = ANY ($5))
      AND o.state NOT IN (1, 4) -- started, unknown
      AND coalesce(o.lease_until, o.updated_at) < $3 -- not leased
      AND NOT EXISTS (
          SELECT
          FROM semel.processed_messages AS p
          WHERE p.consumer_id = o.consumer_id
            AND p.message_id = o.message_id
      )
      AND NOT /* states/reopenable.sql */
    LIMIT $4
), gone AS (
    DELETE FROM semel.calls AS c
    WHERE c.ctid = ANY (ARRAY(SELECT old.place FROM old))
      AND c.updated_at < $3 -- recheck: a worker may have leased the call meanwhile
      AND c.state NOT IN (1, 4)
      AND coalesce(c.lease_until, c.updated_at) < $3
    RETURNING 1
)
SELECT (SELECT count(*) FROM old), (SELECT count(*) FROM gone)
