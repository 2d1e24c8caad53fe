-- semel: oldest-binary 1
--
-- A consumer's request to purge its records: a column in a tiny table, which is not
-- rewritten. Older programs do not read it, and purge their own records as before.
--
-- ALTER TABLE waits for all transactions that use the table. If it gives up, run it again.

ALTER TABLE semel.consumers
    ADD COLUMN purge_cutoff timestamptz
        CONSTRAINT consumers_purge_cutoff_check CHECK (isfinite(purge_cutoff));

COMMENT ON COLUMN semel.consumers.purge_cutoff IS 'The consumer asks the next purge of any consumer to delete its records before this time.';

-- Each role that may take a turn to purge may leave and take requests too.
DO $$
DECLARE
    g record;
BEGIN
    FOR g IN
        SELECT DISTINCT c.oid::regclass AS consumers, CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END AS grantee
        FROM pg_catalog.pg_class AS c
        JOIN pg_catalog.pg_attribute AS s ON s.attrelid = c.oid AND s.attname = 'purging_at'
        JOIN aclexplode(s.attacl) AS a ON a.privilege_type = 'UPDATE'
        WHERE c.reltype = pg_typeof(NULL::semel.consumers)
    LOOP
        EXECUTE format('GRANT UPDATE (purge_cutoff) ON %s TO %s', g.consumers, g.grantee);
    END LOOP;
END
$$;
