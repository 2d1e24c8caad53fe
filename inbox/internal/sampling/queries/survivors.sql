-- Returns the times of two surviving commits before $2. The first is a late record of
-- consumer $1, or NULL if it has none. The second is the last migration.
-- No index leads to the newest record, so a few records stand for it. Descending ids are a
-- random choice if they are hashes, and the newest if they are ordered by time.
-- Locks: nothing. Index: processed_messages_pkey.
SELECT
    timestamptz_send(max(sample.processed_at)),
    (SELECT timestamptz_send(max(m.applied_at)) FROM semel.schema_migrations AS m WHERE m.applied_at < $2::timestamptz)
FROM (
    SELECT p.processed_at
    FROM semel.processed_messages AS p
    WHERE p.consumer_id = $1::int
      AND p.processed_at < $2::timestamptz
    ORDER BY p.message_id DESC
    LIMIT 2000
) AS sample
