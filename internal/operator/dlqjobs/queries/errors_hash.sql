-- A number that changes if one of the letters $1 fails with other errors.
-- Locks nothing. Index: dead_letters_pkey.
SELECT hashtextextended(coalesce(string_agg(
    (SELECT d.reason || d.errors::text FROM semel.dead_letters AS d WHERE d.id = chosen.id), '' ORDER BY chosen.id
), ''), 0)
FROM unnest($1::bigint[]) AS chosen (id)
