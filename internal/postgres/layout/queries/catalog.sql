-- Whether processed_messages lacks an index that the claim's ON CONFLICT can use, and
-- whether the database has Citus. With partitions by time, each unique index includes the time.
-- Locks: nothing. Reads the catalog only.
SELECT
    c.relkind IN ('r', 'p') AND NOT EXISTS (
        SELECT
        FROM pg_catalog.pg_index AS i
        WHERE i.indrelid = c.oid
          AND i.indisunique
          AND i.indisvalid
          AND i.indimmediate
          AND i.indpred IS NULL
          AND i.indnkeyatts = 2
          AND 2 = (
              SELECT count(*)
              FROM pg_catalog.pg_attribute AS a
              WHERE a.attrelid = c.oid
                AND a.attnum IN (i.indkey[0], i.indkey[1])
                AND a.attname IN ('consumer_id', 'message_id')
          )
    ),
    EXISTS (SELECT FROM pg_catalog.pg_extension AS e WHERE e.extname = 'citus')
FROM pg_catalog.pg_class AS c
WHERE c.oid = 'semel.processed_messages'::regclass
