-- Reports up to $4 unused calls in the TID range [$1, $2), for the consumers $5 (NULL: all),
-- before the purge deletes records older than their cutoff. The extra day covers an answer that
-- came after its message's end. Returns the numbers found and changed.
-- Locks: the rows it changes. Index: none, a TID range scan; processed_messages_pkey.
WITH old AS MATERIALIZED (
    SELECT o.ctid AS place
    FROM semel.calls AS o
    WHERE o.ctid >= $1
      AND o.ctid < $2
      AND o.updated_at - interval '1 day' < /* states/purge_cutoff.sql */
      AND ($5::int[] IS NULL OR o.consumer_id = ANY ($5))
      AND o.state = 2 -- done
      AND o.resolved_by IS NULL
      AND (
          SELECT /* states/no_effect.sql */
          FROM semel.processed_messages AS p
          WHERE p.consumer_id = o.consumer_id
            AND p.message_id = o.message_id
      )
    LIMIT $4
), reported AS (
    /* states/unused.sql */
      AND c.ctid = ANY (ARRAY(SELECT old.place FROM old))
    RETURNING 1
)
SELECT (SELECT count(*) FROM old), (SELECT count(*) FROM reported)
