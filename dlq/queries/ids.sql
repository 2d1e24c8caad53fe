-- The ids of at most @limit matching dead letters between @after and @before, ascending if @oldest_first. @group may be NULL.
-- It merges a page of each matching kind. The row comparisons keep the planner from walking the
-- primary key, which is slow for a rare kind. Locks nothing.
-- Index: dead_letter_entries_kind_id_id_idx, dead_letter_entries_group_id_kind_id_id_idx.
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
)
SELECT p.id
FROM (
    SELECT d.id
    FROM deltas AS d
    WHERE d.count > 0 AND d.kind_id IN (SELECT id FROM kinds) AND (@group::bigint IS NULL OR d.group_id = @group)
    UNION ALL
    SELECT e.id
    FROM kinds AS k
    CROSS JOIN LATERAL (
        (
            SELECT id FROM semel.dead_letter_entries
            WHERE @group IS NULL AND @oldest_first::bool
                AND (kind_id, id) > (k.id, @after::bigint) AND kind_id <= k.id AND id NOT IN (SELECT id FROM deltas)
            ORDER BY kind_id, id LIMIT @limit::bigint
        ) UNION ALL (
            SELECT id FROM semel.dead_letter_entries
            WHERE @group IS NULL AND NOT @oldest_first
                AND (kind_id, id) < (k.id, @before::bigint) AND kind_id >= k.id AND id NOT IN (SELECT id FROM deltas)
            ORDER BY kind_id DESC, id DESC LIMIT @limit
        )
    ) AS e
    UNION ALL
    SELECT e.id
    FROM semel.dead_letter_groups AS g
    CROSS JOIN LATERAL (
        (
            SELECT id FROM semel.dead_letter_entries
            WHERE @oldest_first AND group_id = g.group_id
                AND (kind_id, id) > (g.kind_id, @after) AND kind_id <= g.kind_id AND id NOT IN (SELECT id FROM deltas)
            ORDER BY kind_id, id LIMIT @limit
        ) UNION ALL (
            SELECT id FROM semel.dead_letter_entries
            WHERE NOT @oldest_first AND group_id = g.group_id
                AND (kind_id, id) < (g.kind_id, @before) AND kind_id >= g.kind_id AND id NOT IN (SELECT id FROM deltas)
            ORDER BY kind_id DESC, id DESC LIMIT @limit
        )
    ) AS e
    WHERE g.group_id = @group AND g.kind_id IN (SELECT id FROM kinds)
) AS p
WHERE p.id > @after AND p.id < @before
ORDER BY CASE WHEN @oldest_first THEN p.id END, p.id DESC
LIMIT @limit
