-- As ids.sql, while the index is incomplete. Locks nothing.
-- Index: dead_letters_id_idx for open ones, else dead_letters_pkey.
WITH matching AS NOT MATERIALIZED (
    SELECT k.id
    FROM semel.dead_letters AS k
    WHERE true /* states/letter_filter.sql */ /* states/letter_search.sql */
        AND @group::bigint IS NULL
        AND k.id > @after::bigint AND k.id < @before::bigint
)
(SELECT id FROM matching WHERE @oldest_first::bool ORDER BY id LIMIT @limit::bigint)
UNION ALL
(SELECT id FROM matching WHERE NOT @oldest_first ORDER BY id DESC LIMIT @limit)
