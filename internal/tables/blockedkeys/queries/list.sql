-- Finds the keys of consumer $1 whose first message has been failing, postponed or parked for $2. Any time is
-- enough if $3 messages wait behind it, or one behind a parked message.
-- A queue of messages without an error does not count, nor does a wait in an account's backlog. It reads at
-- most $3 ready and $3 parked rows, and the delayed candidates. It returns the $4 keys that hold up the most
-- messages. To rank a key it counts 100 of those messages, and estimates the rest from their places.
-- Locks: nothing. Index: inbox_messages_consumer_id_ready_at_idx,
-- inbox_messages_dead_letter_id_idx, inbox_messages_consumer_id_key_hash_seq_idx.
WITH candidates AS MATERIALIZED (
    (
        SELECT i.seq, i.place, i.key, i.key_hash, 0::bigint AS letter,
            coalesce(i.first_failed_at, CASE WHEN cardinality(i.errors) > 0 THEN i.stored_at END) AS since,
            /* states/only_waits.sql */ AS only_waits
        FROM semel.inbox_messages AS i
        WHERE i.consumer_id = $1
            AND i.ready_at <= statement_timestamp()
        ORDER BY i.ready_at
        LIMIT $3
    )
    UNION ALL
    (
        SELECT i.seq, i.place, i.key, i.key_hash, 0,
            coalesce(i.first_failed_at, CASE WHEN cardinality(i.errors) > 0 THEN i.stored_at END),
            /* states/only_waits.sql */
        FROM /* states/retry_candidates.sql */ AS i
        WHERE i.ready_at > statement_timestamp()
    )
    UNION ALL
    (
        SELECT i.seq, i.place, i.key, i.key_hash, i.dead_letter_id, least(i.first_failed_at, i.parked_at), false
        FROM semel.inbox_messages AS i
        WHERE i.consumer_id = $1
            AND i.dead_letter_id IS NOT NULL
            AND i.parked_at IS NOT NULL
        ORDER BY i.dead_letter_id
        LIMIT $3
    )
), ranked AS MATERIALIZED (
    SELECT c.*, behind.n, count(*) OVER () AS total, count(*) FILTER (WHERE behind.n > 0) OVER () AS holding, sum(behind.n) OVER () AS held
    FROM candidates AS c
    CROSS JOIN LATERAL (
        SELECT count(*) AS n
        FROM (
            SELECT
            FROM semel.inbox_messages AS b
            WHERE b.consumer_id = $1
                AND b.key_hash = c.key_hash
                AND b.seq > c.seq
            ORDER BY b.seq
            LIMIT 100
        ) AS counted
    ) AS behind
    WHERE c.since IS NOT NULL
        AND (c.since <= statement_timestamp() - $2::interval OR c.letter <> 0 AND behind.n > 0 OR c.place::numeric + $3 <= (
            SELECT l.place
            FROM semel.inbox_messages AS l
            WHERE l.consumer_id = $1
                AND l.key_hash = c.key_hash
            ORDER BY l.seq DESC
            LIMIT 1
        ))
        AND NOT c.only_waits
        AND c.seq = (
            SELECT min(f.seq)
            FROM semel.inbox_messages AS f
            WHERE f.consumer_id = $1
                AND f.key_hash = c.key_hash
        )
    ORDER BY
        behind.n DESC,
        CASE WHEN behind.n = 100 THEN (
            SELECT l.place::numeric - c.place
            FROM semel.inbox_messages AS l
            WHERE l.consumer_id = $1
                AND l.key_hash = c.key_hash
            ORDER BY l.seq DESC
            LIMIT 1
        ) END DESC NULLS LAST,
        c.since, c.seq
    LIMIT $4
)
SELECT
    r.key, r.seq, r.letter,
    least(extract(epoch FROM statement_timestamp()) - extract(epoch FROM r.since), 9e9),
    behind.n, r.total, r.holding, (r.held + sum(behind.n - r.n) OVER ())::bigint
FROM ranked AS r
CROSS JOIN LATERAL (
    SELECT count(*) AS n
    FROM (
        SELECT
        FROM semel.inbox_messages AS b
        WHERE b.consumer_id = $1
            AND b.key_hash = r.key_hash
            AND b.seq > r.seq
        ORDER BY b.seq
        LIMIT $3
    ) AS counted
) AS behind
ORDER BY behind.n DESC, r.since, r.seq
