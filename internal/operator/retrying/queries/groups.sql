-- The groups among the $3 messages of consumer $1 that are due next, and the $3 that are due longest.
-- Each group lists the first $4 of its messages. A row without a group counts the examined messages, and those that are not due.
-- The hidden LIMIT keeps the planner from sorting all rows of a consumer that it takes for small.
-- Locks nothing. Index: inbox_messages_consumer_id_ready_at_idx, dead_letters_pkey.
WITH examined AS MATERIALIZED (
    (
        SELECT i.consumer_id, i.message_id, i.ready_at, i.lease_owner, i.stored_at, i.first_failed_at, i.message_type, i.dead_letter_id, i.errors, i.waits_for
        FROM semel.inbox_messages AS i
        WHERE i.consumer_id = $1::int AND i.ready_at > now() /* states/retry_search.sql */
        ORDER BY i.ready_at
        LIMIT (SELECT $3::bigint)
    ) UNION ALL (
        SELECT i.consumer_id, i.message_id, i.ready_at, i.lease_owner, i.stored_at, i.first_failed_at, i.message_type, i.dead_letter_id, i.errors, i.waits_for
        FROM semel.inbox_messages AS i
        WHERE i.consumer_id = $1 AND i.ready_at <= now() /* states/retry_search.sql */
        ORDER BY i.ready_at
        LIMIT (SELECT $3::bigint)
    )
)
SELECT
    c.group_id, c.message_type, c.pattern, count(*), count(*) FILTER (WHERE i.delayed),
    timestamptz_send(min(coalesce(i.first_failed_at, i.stored_at))),
    timestamptz_send(min(i.ready_at) FILTER (WHERE i.delayed)),
    (array_agg(i.message_id ORDER BY i.ready_at, i.stored_at))[:$4::int]
FROM (SELECT *, ready_at > now() AND lease_owner IS NULL AS delayed FROM examined) AS i
/* states/retry_cause.sql */
WHERE /* states/retries.sql */
GROUP BY c.group_id, c.message_type, c.pattern
UNION ALL
SELECT '', '', '', count(*), count(*) FILTER (WHERE ready_at > now()), NULL, NULL, NULL
FROM examined
