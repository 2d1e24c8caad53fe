-- As totals.sql, while the index is incomplete. Locks nothing.
-- Index: dead_letters_id_idx for open ones, else the whole table.
SELECT
    coalesce((SELECT c.name FROM semel.consumers AS c WHERE c.id = k.consumer_id), ''),
    k.consumer_id, k.reason, coalesce(k.message_type, ''), k.state, coalesce(k.owner, ''), count(*)
FROM semel.dead_letters AS k
WHERE true /* states/letter_filter.sql */ /* states/letter_search.sql */
    AND @group::bigint IS NULL
GROUP BY 2, 3, 4, 5, 6
ORDER BY 1, 2, 3, 4, 5, 6
