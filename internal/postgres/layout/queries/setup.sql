-- Citus ignores plain tables when it decides on a two-phase commit, so a worker may commit
-- before the claim or the event does. A write to a table that Citus manages on the coordinator
-- forces two phases, even if it matches no row. These triggers make that write.
--
-- Run this on the coordinator, as the owner of Semel's tables. If it gives up, run it again.
SET LOCAL lock_timeout = '5s';

-- The table stays empty. Its key permits a DELETE if a publication covers it.
CREATE TABLE IF NOT EXISTS semel.citus_anchor (id int PRIMARY KEY);

SELECT pg_catalog.citus_add_local_table_to_metadata('semel.citus_anchor'::regclass)
WHERE NOT EXISTS (SELECT FROM pg_catalog.pg_dist_partition WHERE logicalrelid = 'semel.citus_anchor'::regclass);

CREATE OR REPLACE FUNCTION semel.citus_anchor() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    DELETE FROM semel.citus_anchor WHERE id = 0;
    RETURN NULL;
END
$$;

REVOKE EXECUTE ON FUNCTION semel.citus_anchor() FROM PUBLIC;
