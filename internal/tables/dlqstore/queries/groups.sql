-- The first @limit groups of matching dead letters: those with recent failures, then large ones. @group may be NULL.
-- Each row repeats the number of all groups and letters. Locks nothing. Reads one row for each group.
-- IS TRUE forces a hash of the kinds, where a generic plan would compare each group with each kind.
-- BETWEEN keeps the planner from walking the primary key of the entries.
-- Index: dead_letter_minutes_minute_idx, both of dead_letter_entries on group_id, dead_letters_pkey.
WITH deltas AS MATERIALIZED (
    SELECT * FROM semel.dead_letter_deltas(ARRAY(SELECT letter_id FROM semel.dead_letter_changes))
), kinds AS MATERIALIZED (
    SELECT k.id
    FROM (
        SELECT id, consumer_id, reason, message_type, state, owner FROM semel.dead_letter_kinds
        UNION
        SELECT kind_id, consumer_id, reason, message_type, state, owner FROM deltas
    ) AS k
    WHERE true /* states/letter_filter.sql */
), sums AS MATERIALIZED (
    SELECT g.group_id, sum(g.letters)::bigint AS letters, sum(g.recent)::bigint AS recent
    FROM (
        SELECT group_id, count::float8 AS letters, 0::float8 AS recent
        FROM semel.dead_letter_groups
        WHERE (kind_id IN (SELECT id FROM kinds)) IS TRUE
        UNION ALL
        SELECT group_id, 0, count
        FROM semel.dead_letter_minutes
        WHERE minute BETWEEN date_trunc('minute', now(), 'UTC') - interval '5 minutes' AND now() + interval '5 minutes'
        UNION ALL
        SELECT
            group_id,
            CASE WHEN kind_id IN (SELECT id FROM kinds) THEN count ELSE 0 END,
            CASE WHEN date_trunc('minute', died_at, 'UTC')
                BETWEEN date_trunc('minute', now(), 'UTC') - interval '5 minutes' AND now() + interval '5 minutes' THEN count ELSE 0 END
        FROM deltas
        WHERE group_id IS NOT NULL
    ) AS g
    WHERE @group::bigint IS NULL OR g.group_id = @group
    GROUP BY g.group_id
    HAVING sum(g.letters) > 0
), changed AS MATERIALIZED (
    SELECT
        group_id, min(id) AS oldest_id,
        min(died_at) AS first_at, (array_agg(id ORDER BY died_at, id))[1] AS first_id,
        min(died_at) FILTER (WHERE died_at >= date_trunc('minute', now(), 'UTC') - interval '5 minutes') AS recent_since,
        max(died_at) AS last_at, (array_agg(id ORDER BY died_at DESC, id DESC))[1] AS last_id
    FROM deltas
    WHERE count > 0
    GROUP BY group_id
), page AS MATERIALIZED (
    SELECT
        s.*,
        CASE WHEN c.first_id IS NULL OR (f.died_at, f.id) < (c.first_at, c.first_id) THEN f.id ELSE c.first_id END AS first_id,
        CASE WHEN c.last_id IS NULL OR (l.died_at, l.id) > (c.last_at, c.last_id) THEN l.id ELSE c.last_id END AS last_id,
        least(c.oldest_id, (
            SELECT min(e.id)
            FROM semel.dead_letter_groups AS g
            CROSS JOIN LATERAL (
                SELECT id FROM semel.dead_letter_entries
                WHERE group_id = g.group_id AND kind_id BETWEEN g.kind_id AND g.kind_id AND id NOT IN (SELECT id FROM deltas)
                ORDER BY kind_id, id LIMIT 1
            ) AS e
            WHERE g.group_id = s.group_id
        )) AS oldest_id,
        least(c.recent_since, (
            SELECT died_at FROM semel.dead_letter_entries
            WHERE group_id = s.group_id AND died_at >= date_trunc('minute', now(), 'UTC') - interval '5 minutes' AND id NOT IN (SELECT id FROM deltas)
            ORDER BY died_at LIMIT 1
        )) AS recent_since
    FROM (SELECT * FROM sums ORDER BY recent > 0 DESC, letters DESC, group_id LIMIT @limit::bigint) AS s
    LEFT JOIN changed AS c ON c.group_id = s.group_id
    LEFT JOIN LATERAL (
        SELECT died_at, id FROM semel.dead_letter_entries
        WHERE group_id = s.group_id AND id NOT IN (SELECT id FROM deltas)
        ORDER BY died_at, id LIMIT 1
    ) AS f ON true
    LEFT JOIN LATERAL (
        SELECT died_at, id FROM semel.dead_letter_entries
        WHERE group_id = s.group_id AND id NOT IN (SELECT id FROM deltas)
        ORDER BY died_at DESC, id DESC LIMIT 1
    ) AS l ON true
)
SELECT
    (SELECT count(*) FROM sums), (SELECT sum(letters)::bigint FROM sums),
    p.group_id, coalesce(c.name, ''), d.consumer_id, d.reason, coalesce(d.message_type, ''),
    semel.error_cause(d.errors), p.letters, p.recent, timestamptz_send(p.recent_since),
    timestamptz_send(least(o.first_failed_at, (SELECT least(f.first_failed_at, f.last_failed_at) FROM semel.dead_letters AS f WHERE f.id = p.first_id))),
    timestamptz_send(d.last_failed_at), coalesce(o.owner, ''), d.id, d.errors
FROM page AS p
CROSS JOIN LATERAL (SELECT * FROM semel.dead_letters AS l WHERE l.id = p.last_id LIMIT 1) AS d
CROSS JOIN LATERAL (SELECT * FROM semel.dead_letters AS l WHERE l.id = p.oldest_id LIMIT 1) AS o
LEFT JOIN semel.consumers AS c ON c.id = d.consumer_id
ORDER BY p.recent > 0 DESC, p.letters DESC, p.group_id
