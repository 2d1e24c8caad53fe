-- Whether the consumer has no stored message with a key. The other columns are those of server.sql.
-- It passes over the deleted rows that await a vacuum. So it is no part of a claim, which a timeout would fail.
-- Locks: nothing. Index: inbox_messages_consumer_id_key_hash_seq_idx.
SELECT
    (
        SELECT key_hash
        FROM semel.inbox_messages
        CROSS JOIN (SELECT generate_series(1, 1000)) AS repeated -- keeps the index: see behind.sql
        WHERE consumer_id = $1
            AND key_hash IS NOT NULL
        ORDER BY key_hash, seq
        LIMIT 1
    ) IS NULL,
    /* states/server.sql */,
    current_setting('synchronous_standby_names') <> ''
