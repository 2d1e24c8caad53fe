-- Counts at most $1 stored messages of each consumer in each state. The ages come from
-- the first 1,000 ready, delayed and parked messages.
-- Locks: nothing. Index: inbox_messages_pkey, inbox_messages_consumer_id_ready_at_idx,
-- inbox_messages_dead_letter_id_idx.
WITH parked AS (
    SELECT p.consumer_id, min(p.stored_at) AS oldest
    FROM (
        SELECT i.consumer_id, i.stored_at
        FROM semel.inbox_messages AS i
        WHERE i.dead_letter_id IS NOT NULL
        ORDER BY i.dead_letter_id
        LIMIT 1000
    ) AS p
    GROUP BY p.consumer_id
), stored AS MATERIALIZED (
    SELECT c.name, total.n AS total, ready.n AS ready, delayed.n AS delayed, ready.since,
        least(parked.oldest, first.oldest) AS oldest
    FROM semel.consumers AS c
    LEFT JOIN parked ON parked.consumer_id = c.id
    CROSS JOIN LATERAL (
        SELECT count(*) AS n
        FROM (SELECT FROM semel.inbox_messages AS i WHERE i.consumer_id = c.id ORDER BY i.message_id LIMIT $1) AS counted
    ) AS total
    CROSS JOIN LATERAL (
        SELECT count(*) AS n, min(counted.ready_at) AS since
        FROM (SELECT i.ready_at FROM semel.inbox_messages AS i WHERE i.consumer_id = c.id AND i.ready_at <= now() ORDER BY i.ready_at LIMIT $1) AS counted
    ) AS ready
    CROSS JOIN LATERAL (
        SELECT count(*) AS n
        FROM (SELECT FROM semel.inbox_messages AS i WHERE i.consumer_id = c.id AND i.ready_at > now() ORDER BY i.ready_at LIMIT $1) AS counted
    ) AS delayed
    CROSS JOIN LATERAL (
        SELECT min(sample.stored_at) AS oldest
        FROM (
            (SELECT i.stored_at FROM semel.inbox_messages AS i WHERE i.consumer_id = c.id AND i.ready_at <= now() ORDER BY i.ready_at LIMIT 1000)
            UNION ALL
            (SELECT i.stored_at FROM semel.inbox_messages AS i WHERE i.consumer_id = c.id AND i.ready_at > now() ORDER BY i.ready_at LIMIT 1000)
        ) AS sample
    ) AS first
)
SELECT f.figure, s.name, f.state, f.value, f.truncated
FROM stored AS s
CROSS JOIN LATERAL (
    VALUES
        ('stored_messages', 'ready', s.ready::float8, s.ready >= $1),
        ('stored_messages', 'delayed', s.delayed, s.delayed >= $1),
        ('stored_messages', 'blocked', greatest(s.total - s.ready - s.delayed, 0), s.total >= $1),
        ('ready_age', '', greatest(extract(epoch FROM now()) - extract(epoch FROM s.since), 0), false),
        ('stored_age', '', greatest(extract(epoch FROM now()) - extract(epoch FROM s.oldest), 0), s.total > 0 AND s.oldest IS NULL)
) AS f (figure, state, value, truncated)
