-- As ids.sql, while the index is incomplete. Locks nothing.
-- Index: dead_letters_id_idx for open ones, else dead_letters_pkey.
WITH matching AS NOT MATERIALIZED (
    SELECT k.id
    FROM semel.dead_letters AS k
    WHERE true /* filter.sql */
        AND $7::bigint IS NULL
        AND k.id > $8::bigint AND k.id < $9::bigint
)
(SELECT id FROM matching WHERE $11::bool ORDER BY id LIMIT $10::bigint)
UNION ALL
(SELECT id FROM matching WHERE NOT $11 ORDER BY id DESC LIMIT $10)
