-- Counts the messages of consumer $1, at most $2 in each state, and $4 scheduled timers.
-- It reads at most $3 rows for leases and ages. Ages are capped at 9e9 s, which fits a time.Duration.
-- Each ORDER BY rules out a table scan, which could pass any number of other rows.
-- Locks: nothing. Index: inbox_messages_pkey and inbox_messages_consumer_id_ready_at_idx,
-- alone where the table was vacuumed; inbox_messages_dead_letter_id_idx; timers_consumer_id_due_at_idx.
WITH clock AS MATERIALIZED (
    SELECT clock_timestamp() AS now
), stored AS (
    SELECT count(*) AS n
    FROM (
        SELECT
        FROM semel.inbox_messages AS i
        WHERE i.consumer_id = $1
        ORDER BY i.message_id
        LIMIT $2
    ) AS counted
), ready AS (
    SELECT count(*) AS n
    FROM clock
    CROSS JOIN LATERAL (
        SELECT
        FROM semel.inbox_messages AS i
        WHERE i.consumer_id = $1
            AND i.ready_at <= clock.now
        ORDER BY i.ready_at
        LIMIT $2
    ) AS counted
), due AS (
    SELECT count(*) AS n
    FROM clock
    CROSS JOIN LATERAL (
        SELECT
        FROM semel.inbox_messages AS i
        WHERE i.consumer_id = $1
            AND i.ready_at > clock.now
        ORDER BY i.ready_at
        LIMIT $2
    ) AS counted
), parked AS (
    SELECT count(*) AS n, min(held.stored_at) AS oldest
    FROM (
        SELECT i.stored_at
        FROM semel.inbox_messages AS i
        WHERE i.dead_letter_id IS NOT NULL
            AND i.consumer_id = $1
            AND i.parked_at IS NOT NULL
        ORDER BY i.dead_letter_id
        LIMIT $2
    ) AS held
), longest AS (
    SELECT min(l.ready_at) AS since, min(l.stored_at) AS oldest
    FROM clock
    CROSS JOIN LATERAL (
        SELECT i.ready_at, i.stored_at
        FROM semel.inbox_messages AS i
        WHERE i.consumer_id = $1
            AND i.ready_at <= clock.now
        ORDER BY i.ready_at
        LIMIT $3
    ) AS l
), ahead AS (
    SELECT
        count(*) FILTER (WHERE l.lease_owner IS NOT NULL) AS taken,
        min(l.ready_at) FILTER (WHERE l.lease_owner IS NULL AND l.waits_for IS NULL) AS next_due,
        min(l.stored_at) AS oldest
    FROM clock
    CROSS JOIN LATERAL (
        SELECT i.ready_at, i.stored_at, i.lease_owner, i.waits_for
        FROM semel.inbox_messages AS i
        WHERE i.consumer_id = $1
            AND i.ready_at > clock.now
        ORDER BY i.ready_at
        LIMIT $3
    ) AS l
), due_timers AS (
    SELECT count(*) AS n, min(counted.due_at) AS since
    FROM clock
    CROSS JOIN LATERAL (
        SELECT t.due_at
        FROM semel.timers AS t
        WHERE t.consumer_id = $1
            AND isfinite(t.due_at)
            AND t.due_at <= clock.now
        ORDER BY t.due_at
        LIMIT $2
    ) AS counted
), scheduled AS (
    SELECT count(*) AS n
    FROM clock
    CROSS JOIN LATERAL (
        SELECT
        FROM semel.timers AS t
        WHERE t.consumer_id = $1
            AND isfinite(t.due_at)
            AND t.due_at > clock.now
        ORDER BY t.due_at
        LIMIT $4
    ) AS counted
)
SELECT
    stored.n + due_timers.n, ready.n + due_timers.n, due.n, ahead.taken, parked.n,
    least(greatest(extract(epoch FROM clock.now) - extract(epoch FROM least(longest.since, due_timers.since)), 0), 9e9),
    least(greatest(extract(epoch FROM clock.now) - extract(epoch FROM first.stored_at), 0), 9e9),
    timestamptz_send(ahead.next_due), scheduled.n
FROM clock, stored, ready, due, parked, longest, ahead, due_timers, scheduled,
    LATERAL (SELECT least(longest.oldest, ahead.oldest, parked.oldest, due_timers.since) AS stored_at) AS first
