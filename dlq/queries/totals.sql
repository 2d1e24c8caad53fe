-- The number of matching dead letters of each kind. @group may be NULL.
-- Locks nothing. Reads one row for each kind. Index: dead_letter_groups_pkey.
SELECT
    coalesce((SELECT c.name FROM semel.consumers AS c WHERE c.id = k.consumer_id), ''),
    k.consumer_id, k.reason, k.message_type, k.state, k.owner, sum(k.count)::bigint
FROM (
    SELECT consumer_id, reason, message_type, state, owner, count
    FROM semel.dead_letter_kinds
    WHERE @group::bigint IS NULL
    UNION ALL
    SELECT n.consumer_id, n.reason, n.message_type, n.state, n.owner, g.count
    FROM semel.dead_letter_groups AS g
    JOIN semel.dead_letter_kinds AS n ON n.id = g.kind_id
    WHERE g.group_id = @group
    UNION ALL
    SELECT consumer_id, reason, message_type, state, owner, count
    FROM semel.dead_letter_deltas(ARRAY(SELECT letter_id FROM semel.dead_letter_changes))
    WHERE @group IS NULL OR group_id = @group
) AS k
WHERE true /* states/letter_filter.sql */
GROUP BY 2, 3, 4, 5, 6
HAVING sum(k.count) > 0
ORDER BY 1, 2, 3, 4, 5, 6
