-- The messages of consumer $1 in which a bounded search looks for failures. Long failures have long
-- delays, so these are the $3 that are ready last. The messages of a backlog are dated an hour ahead,
-- and can take all those places. So if there is a backlog, the $3 that are due next are added.
-- The hidden bounds keep the planner from sorting a table that it takes for small. The last one gives it the size.
-- Index: inbox_messages_consumer_id_ready_at_idx, inbox_messages_line_idx.
(
    (
        SELECT message_id, seq, place, key, key_hash, stored_at, ready_at, attempts, first_failed_at, last_failed_at, errors, dead_letter_id, waits_for
        FROM semel.inbox_messages
        WHERE consumer_id = $1::int
            AND ready_at IS NOT NULL
        ORDER BY ready_at DESC
        LIMIT (SELECT $3::bigint)
    )
    UNION ALL
    (
        SELECT message_id, seq, place, key, key_hash, stored_at, ready_at, attempts, first_failed_at, last_failed_at, errors, dead_letter_id, waits_for
        FROM semel.inbox_messages
        WHERE consumer_id = $1
            AND ready_at > statement_timestamp()
            AND ready_at < (
                SELECT ready_at
                FROM semel.inbox_messages
                WHERE consumer_id = $1 AND ready_at IS NOT NULL
                ORDER BY ready_at DESC
                OFFSET (SELECT $3 - 1)
                LIMIT 1
            )
            AND (
                SELECT true
                FROM semel.inbox_messages
                WHERE consumer_id = $1 AND waits_for IS NOT NULL AND ready_at IS NOT NULL
                ORDER BY waits_for
                LIMIT 1
            )
        ORDER BY ready_at
        LIMIT (SELECT $3)
    )
    LIMIT 2 * $3
)
