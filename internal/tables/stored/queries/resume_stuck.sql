-- Readies the first message of a key if its predecessor is gone. An operator or an
-- unordered consumer may have deleted that row. The scan skips from key to key among those with
-- waiting messages, and reads at most $3 from the hash $2 on. Using stored_at keeps the message
-- ahead of those that resume_behind.sql readies.
-- A message in a backlog waits only for others in a backlog. It is not counted, because backlog_next.sql may
-- just be late. The update finds its rows by ctid, for the reason given in take.sql. Returns the number of
-- readied messages, and the last key if more may follow.
-- Locks: the rows. Index: inbox_messages_behind_idx, inbox_messages_consumer_id_key_hash_seq_idx.
WITH RECURSIVE waiting AS (
    (
        SELECT 1 AS number, i.tableoid AS relation, i.ctid AS location, i.key_hash, i.seq, i.waits_for
        FROM semel.inbox_messages AS i
        WHERE i.consumer_id = $1
            AND i.key_hash >= $2::bigint
            AND i.ready_at IS NULL
            AND i.parked_at IS NULL
        ORDER BY i.key_hash, i.seq
        LIMIT 1
    )
    UNION ALL
    SELECT w.number + 1, n.relation, n.location, n.key_hash, n.seq, n.waits_for
    FROM waiting AS w
    CROSS JOIN LATERAL (
        SELECT i.tableoid AS relation, i.ctid AS location, i.key_hash, i.seq, i.waits_for
        FROM semel.inbox_messages AS i
        WHERE i.consumer_id = $1
            AND i.key_hash > w.key_hash
            AND i.ready_at IS NULL
            AND i.parked_at IS NULL
        ORDER BY i.key_hash, i.seq
        LIMIT 1
    ) AS n
    WHERE w.number < $3::int
), readied AS (
    UPDATE semel.inbox_messages AS i
    SET ready_at = CASE
        WHEN w.waits_for IS NULL THEN least(i.stored_at, clock_timestamp())
        WHEN pg_current_xact_id() IS NOT NULL THEN clock_timestamp()
    END
    FROM waiting AS w
    WHERE (
            SELECT b.seq
            FROM semel.inbox_messages AS b
            WHERE b.consumer_id = $1
                AND b.key_hash = w.key_hash
                AND b.seq < w.seq
                AND (w.waits_for IS NULL OR b.waits_for IS NOT NULL AND b.parked_at IS NULL)
            ORDER BY b.seq DESC
            LIMIT 1
        ) IS NULL
        AND i.ctid = w.location
        AND i.tableoid = w.relation
        AND i.ready_at IS NULL
        AND i.parked_at IS NULL
    RETURNING i.waits_for
)
SELECT (SELECT count(*) FROM readied WHERE waits_for IS NULL), (SELECT w.key_hash FROM waiting AS w WHERE w.number = $3)
