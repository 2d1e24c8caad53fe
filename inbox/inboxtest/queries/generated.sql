-- Lists the columns whose values differ between runs. They default to a
-- sequence, a clock or a random value, or reference such a column.
-- Reads only the catalog.
WITH RECURSIVE generated (table_id, number) AS (
    SELECT a.attrelid, a.attnum
    FROM pg_attribute AS a
    LEFT JOIN pg_attrdef AS d ON d.adrelid = a.attrelid AND d.adnum = a.attnum
    WHERE a.attidentity <> ''
       OR pg_get_expr(d.adbin, d.adrelid) ~ '(nextval|now|(clock|statement|transaction)_timestamp|random\w*|uuid\w*)\(|CURRENT_(DATE|TIME)|LOCALTIME'
    UNION
    SELECT c.conrelid, c.conkey[array_position(c.confkey, g.number)]
    FROM generated AS g
    JOIN pg_constraint AS c ON c.confrelid = g.table_id AND g.number = ANY (c.confkey)
)
SELECT table_id, number
FROM generated;
