-- The ids of at most $10 matching dead letters between $8 and $9, ascending if $11. $7 is a group, or NULL.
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
    WHERE true /* filter.sql */
)
SELECT p.id
FROM (
    SELECT d.id
    FROM deltas AS d
    WHERE d.count > 0 AND d.kind_id IN (SELECT id FROM kinds) AND ($7::bigint IS NULL OR d.group_id = $7)
    UNION ALL
    SELECT e.id
    FROM kinds AS k
    CROSS JOIN LATERAL (
        (
            SELECT id FROM semel.dead_letter_entries
            WHERE $7 IS NULL AND $11::bool
                AND (kind_id, id) > (k.id, $8::bigint) AND kind_id <= k.id AND id NOT IN (SELECT id FROM deltas)
            ORDER BY kind_id, id LIMIT $10::bigint
        ) UNION ALL (
            SELECT id FROM semel.dead_letter_entries
            WHERE $7 IS NULL AND NOT $11
                AND (kind_id, id) < (k.id, $9::bigint) AND kind_id >= k.id AND id NOT IN (SELECT id FROM deltas)
            ORDER BY kind_id DESC, id DESC LIMIT $10
        )
    ) AS e
    UNION ALL
    SELECT e.id
    FROM semel.dead_letter_groups AS g
    CROSS JOIN LATERAL (
        (
            SELECT id FROM semel.dead_letter_entries
            WHERE $11 AND group_id = g.group_id
                AND (kind_id, id) > (g.kind_id, $8) AND kind_id <= g.kind_id AND id NOT IN (SELECT id FROM deltas)
            ORDER BY kind_id, id LIMIT $10
        ) UNION ALL (
            SELECT id FROM semel.dead_letter_entries
            WHERE NOT $11 AND group_id = g.group_id
                AND (kind_id, id) < (g.kind_id, $9) AND kind_id >= g.kind_id AND id NOT IN (SELECT id FROM deltas)
            ORDER BY kind_id DESC, id DESC LIMIT $10
        )
    ) AS e
    WHERE g.group_id = $7 AND g.kind_id IN (SELECT id FROM kinds)
) AS p
WHERE p.id > $8 AND p.id < $9
ORDER BY CASE WHEN $11 THEN p.id END, p.id DESC
LIMIT $10
