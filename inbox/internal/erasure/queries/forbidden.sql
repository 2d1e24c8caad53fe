-- The tables among $2 of schema $1 on which the role lacks the privilege $3.
-- Locks: nothing. Reads the catalog only.
SELECT name
FROM unnest($2::text[]) AS name
WHERE NOT has_table_privilege(format('%I.%I', $1::text, name), $3::text)
