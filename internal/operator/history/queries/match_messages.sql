-- At most $5 ids of messages with key $1 or correlation id $2, and whether a table has
-- more. $3 is the key's hash in the inbox, and $4 lists the consumers. Each table gives
-- its latest messages in turn; the inbox gives the first of the key, which block the rest.
-- Among the latest dead letters, the open ones come first, then the discarded ones.
-- Of the timers of a key, it reads those that are due first.
-- A partial index has no statistics, so plain comparisons would get an estimated cost that
-- grows with the table and starts JIT compilation. CASE lets the LIMIT bound the estimate,
-- and BETWEEN with ORDER BY leaves only the right index. The hidden LIMIT keeps the
-- planner from sorting all activity of a key, which it takes for little.
-- Locks: nothing. Index: those on key and correlation id of the five tables.
WITH matches AS (
    (
        SELECT 1 AS source, m.message_id, -row_number() OVER (ORDER BY m.state <> 'open', m.state <> 'discarded', m.id DESC) AS place, $5::int AS bound
        FROM (
            SELECT m.message_id, m.id, m.state
            FROM semel.dead_letters AS m
            WHERE substring(m.key FOR 255) BETWEEN substring($1::bytea FOR 255) AND substring($1::bytea FOR 255)
                AND CASE WHEN m.key = $1 THEN true END
            ORDER BY substring(m.key FOR 255) DESC, m.id DESC
            LIMIT (SELECT 20 * $5::int)
        ) AS m
        ORDER BY 3 DESC
        LIMIT $5::int
    )
    UNION ALL
    (
        SELECT 2, m.message_id, -row_number() OVER (ORDER BY m.state <> 'open', m.state <> 'discarded', m.id DESC), $5::int
        FROM (
            SELECT m.message_id, m.id, m.state
            FROM semel.dead_letters AS m
            WHERE left(m.correlation_id, 255) COLLATE "C" BETWEEN left($2::text, 255) AND left($2::text, 255)
                AND CASE WHEN m.correlation_id = $2 THEN true END
            ORDER BY left(m.correlation_id, 255) COLLATE "C" DESC, m.id DESC
            LIMIT (SELECT 20 * $5::int)
        ) AS m
        ORDER BY 3 DESC
        LIMIT $5::int
    )
    UNION ALL
    (
        SELECT 3, m.message_id, -m.seq, $5::int
        FROM unnest($4::int[]) AS c (id)
        CROSS JOIN LATERAL (
            SELECT i.message_id, i.seq, i.key
            FROM semel.inbox_messages AS i
            WHERE i.consumer_id = c.id
                AND i.key_hash = $3::bigint
            ORDER BY i.seq
            LIMIT $5::int
        ) AS m
        WHERE m.key = $1
        LIMIT $5::int
    )
    UNION ALL
    (
        SELECT 4, m.message_id, m.seq, $5::int
        FROM semel.inbox_messages AS m
        WHERE left(m.correlation_id, 255) COLLATE "C" BETWEEN left($2::text, 255) AND left($2::text, 255)
            AND CASE WHEN m.correlation_id = $2 THEN true END
        ORDER BY left(m.correlation_id, 255) COLLATE "C" DESC, m.seq DESC
        LIMIT $5::int
    )
    UNION ALL
    (
        SELECT 5, m.message_id, m.id, 20 * $5::int
        FROM (
            SELECT m.message_id, m.id
            FROM semel.activity_messages AS m
            WHERE substring(m.key FOR 255) BETWEEN substring($1::bytea FOR 255) AND substring($1::bytea FOR 255)
                AND CASE WHEN m.key = $1 THEN true END
            ORDER BY substring(m.key FOR 255) DESC, m.id DESC
            LIMIT (SELECT 20 * $5::int)
        ) AS m
        LIMIT 20 * $5::int
    )
    UNION ALL
    (
        SELECT 6, m.message_id, m.id, 20 * $5::int
        FROM (
            SELECT m.message_id, m.id
            FROM semel.activity_messages AS m
            WHERE left(m.correlation_id, 255) COLLATE "C" BETWEEN left($2::text, 255) AND left($2::text, 255)
                AND CASE WHEN m.correlation_id = $2 THEN true END
            ORDER BY left(m.correlation_id, 255) COLLATE "C" DESC, m.id DESC
            LIMIT (SELECT 20 * $5::int)
        ) AS m
        LIMIT 20 * $5::int
    )
    UNION ALL
    (
        SELECT 7, m.message_id, m.seq, $5::int
        FROM semel.timers AS m
        WHERE left(m.correlation_id, 255) COLLATE "C" BETWEEN left($2::text, 255) AND left($2::text, 255)
            AND CASE WHEN m.correlation_id = $2 THEN true END
        ORDER BY left(m.correlation_id, 255) COLLATE "C" DESC, m.seq DESC
        LIMIT $5::int
    )
    UNION ALL
    (
        SELECT 8, m.message_id, -m.seq, $5::int
        FROM unnest($4::int[]) AS c (id)
        CROSS JOIN LATERAL (
            SELECT t.message_id, t.seq, t.key
            FROM semel.timers AS t
            WHERE t.consumer_id = c.id
                AND t.key_hash = $3::bigint
            ORDER BY t.due_at
            LIMIT $5::int
        ) AS m
        WHERE m.key = $1
        LIMIT $5::int
    )
    UNION ALL
    (
        SELECT 9, m.message_id, -row_number() OVER (), $5::int
        FROM (
            SELECT m.message_id
            FROM semel.calls AS m
            WHERE m.key_hash = $3::bigint
                AND m.key_hash <> 0
            ORDER BY m.created_at DESC
            LIMIT $5::int
        ) AS m
    )
), ranked AS (
    SELECT message_id, bound, row_number() OVER (PARTITION BY source ORDER BY place DESC) AS rank
    FROM matches
)
SELECT message_id::text, EXISTS (SELECT FROM ranked WHERE rank = bound)
FROM ranked
GROUP BY message_id
ORDER BY min(rank), message_id
LIMIT $5::int
