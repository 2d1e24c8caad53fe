-- The letters that were added to each of the groups $1 in the last 5 to 6 minutes, among its newest $2.
-- A failed replay or a further copy moves a letter's last failure, but adds no letter.
-- The subquery in LIMIT makes the planner expect a small part, so it does not sort a whole group.
-- Locks nothing. Index: dead_letter_groups_pkey, dead_letter_entries_group_id_kind_id_id_idx, dead_letters_pkey.
WITH deltas AS MATERIALIZED (
    SELECT * FROM semel.dead_letter_deltas(ARRAY(SELECT letter_id FROM semel.dead_letter_changes))
)
SELECT chosen.id, added.n, timestamptz_send(added.first), timestamptz_send(added.last)
FROM unnest($1::bigint[]) AS chosen (id)
CROSS JOIN LATERAL (
    SELECT count(*) AS n, min(l.died_at) AS first, max(l.died_at) AS last
    FROM unnest(ARRAY( -- the array hides its size, so that the estimated cost starts no JIT compilation
        SELECT id FROM deltas WHERE group_id = chosen.id AND count > 0
        UNION ALL
        SELECT e.id
        FROM semel.dead_letter_groups AS g
        CROSS JOIN LATERAL (
            SELECT id FROM semel.dead_letter_entries
            WHERE group_id = g.group_id AND kind_id BETWEEN g.kind_id AND g.kind_id AND id NOT IN (SELECT id FROM deltas)
            ORDER BY kind_id DESC, id DESC LIMIT (SELECT $2::bigint)
        ) AS e
        WHERE g.group_id = chosen.id
        ORDER BY id DESC LIMIT $2
    )) AS newest (id)
    CROSS JOIN LATERAL (SELECT least(created_at, last_failed_at) AS died_at FROM semel.dead_letters WHERE id = newest.id LIMIT 1) AS l
    WHERE l.died_at >= date_trunc('minute', now(), 'UTC') - interval '5 minutes'
) AS added
