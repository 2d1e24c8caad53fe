-- Where the first $4 messages are now that the decisions $1 to $2 have made ready for group $3.
-- A message that a worker has taken, and that has not failed since, has no result yet.
-- Locks nothing. Index: decisions_pkey, inbox_messages_pkey, dead_letters_pkey, and the two unique indexes of dead_letters.
SELECT
    coalesce((SELECT c.name FROM semel.consumers AS c WHERE c.id = min(r.consumer_id)), ''),
    count(*) FILTER (WHERE place IS NULL OR place IN ('resolved', 'replaying')),
    count(*) FILTER (WHERE place = 'again'),
    count(*) FILTER (WHERE place = 'open'),
    count(*) FILTER (WHERE place = 'discarded'),
    count(*) FILTER (WHERE place = 'due')
FROM (
    SELECT d.consumer_id, coalesce(
        (
            SELECT CASE
                WHEN i.last_failed_at > d.decided_at OR i.lease_owner IS NULL AND i.ready_at > statement_timestamp() THEN 'again'
                ELSE 'due'
            END
            FROM semel.inbox_messages AS i
            WHERE i.consumer_id = d.consumer_id AND i.message_id = d.message_id AND i.parked_at IS NULL
        ),
        (SELECT l.state FROM semel.dead_letters AS l WHERE l.id = d.dead_letter_id),
        (SELECT l.state FROM semel.dead_letters AS l WHERE l.consumer_id = d.consumer_id AND l.message_id = d.message_id AND l.reason <> 'mismatch'),
        (
            SELECT l.state
            FROM semel.dead_letters AS l
            WHERE l.consumer_id = d.consumer_id AND l.message_id = d.message_id AND l.reason = 'mismatch' AND l.created_at > d.decided_at
            LIMIT 1
        )
    ) AS place
    FROM semel.decisions AS d
    WHERE d.id BETWEEN $1::bigint AND $2::bigint
        AND d.action = 'run_now'
        AND d.detail = 'group ' || $3::text
    ORDER BY d.id
    LIMIT $4::bigint
) AS r
