-- The ids of all consumers, also unregistered ones; whether the role may read the outbox;
-- and whether the outbox has both optional indexes. The last column says whether the role may read responses.
-- Locks: nothing. Index: processed_messages_pkey, one descent for each consumer.
WITH RECURSIVE claiming (id) AS (
    SELECT min(consumer_id)
    FROM semel.processed_messages
    UNION ALL
    SELECT (SELECT min(p.consumer_id) FROM semel.processed_messages AS p WHERE p.consumer_id > claiming.id)
    FROM claiming
    WHERE claiming.id IS NOT NULL
)
SELECT
    ARRAY(SELECT id FROM claiming WHERE id IS NOT NULL UNION SELECT id FROM semel.consumers ORDER BY 1),
    has_table_privilege(outbox.typrelid, 'SELECT'),
    (
        SELECT count(*) = 2
        FROM pg_catalog.pg_index AS i
        JOIN pg_catalog.pg_class AS c ON c.oid = i.indexrelid
        WHERE i.indrelid = outbox.typrelid
            AND i.indisvalid
            AND c.relname IN ('outbox_aggregateid_idx', 'outbox_correlation_id_idx')
    ),
    (SELECT has_table_privilege(t.typrelid, 'SELECT') FROM pg_catalog.pg_type AS t WHERE t.oid = pg_typeof(NULL::semel.responses))
FROM pg_catalog.pg_type AS outbox
WHERE outbox.oid = pg_typeof(NULL::semel.outbox)
