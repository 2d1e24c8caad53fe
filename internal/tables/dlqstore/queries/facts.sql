-- The common properties of the dead letters $1. Locks nothing. Index: dead_letters_pkey.
SELECT
    count(*),
    coalesce(array_agg(DISTINCT d.origin_topic) FILTER (WHERE d.origin_topic <> ''), '{}'),
    count(DISTINCT (d.origin_topic, d.origin_partition)) FILTER (WHERE d.origin_position <> ''),
    count(DISTINCT d.key) FILTER (WHERE d.key <> ''),
    coalesce(min(d.attempts), 0),
    coalesce(max(d.attempts), 0),
    count(DISTINCT coalesce(d.errors[1], '') COLLATE "C") = 1
FROM unnest($1::bigint[]) AS chosen (id)
CROSS JOIN LATERAL (SELECT * FROM semel.dead_letters AS l WHERE l.id = chosen.id LIMIT 1) AS d
