-- Whether one of the keys of a batch has a message in a backlog, before the seq in $3.
-- A batch of deliveries passes no $3, because every row is before a delivery.
-- Each key has a lookup of its own. With = ANY and an order, PostgreSQL before 17 reads all backlogs of the
-- consumer.
-- Locks: nothing. Index: inbox_messages_line_key_idx.
SELECT
FROM unnest($2::bigint[], $3::bigint[]) AS k (hash, before)
CROSS JOIN LATERAL (
    SELECT
    FROM semel.inbox_messages
    CROSS JOIN (SELECT generate_series(1, 1000)) AS repeated -- keeps the index: see behind.sql
    WHERE consumer_id = $1
        AND key_hash = k.hash
        AND seq < coalesce(k.before, 9223372036854775807)
        AND waits_for IS NOT NULL
        AND parked_at IS NULL
    ORDER BY seq
    LIMIT 1
) AS first
LIMIT 1
