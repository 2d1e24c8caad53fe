-- semel: oldest-binary 1
--
-- How long a consumer's webhook providers may send copies: a column in a tiny table,
-- which is not rewritten. Older programs do not read it, and purge as before.
--
-- ALTER TABLE waits for all transactions that use the table. If it gives up, run it again.

ALTER TABLE semel.consumers
    ADD COLUMN provider_retention interval
        CONSTRAINT consumers_provider_retention_check CHECK (provider_retention BETWEEN interval '0' AND interval '100 years');

COMMENT ON COLUMN semel.consumers.provider_retention IS 'The longest retention that a webhook preset has asked for. It extends the default retention, and no program lowers it.';

-- Each role that may record a consumer's settings may record this time too.
DO $$
DECLARE
    g record;
BEGIN
    FOR g IN
        SELECT DISTINCT c.oid::regclass AS consumers, CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END AS grantee
        FROM pg_catalog.pg_class AS c
        JOIN pg_catalog.pg_attribute AS s ON s.attrelid = c.oid AND s.attname = 'settings'
        JOIN aclexplode(s.attacl) AS a ON a.privilege_type = 'UPDATE'
        WHERE c.reltype = pg_typeof(NULL::semel.consumers)
    LOOP
        EXECUTE format('GRANT UPDATE (provider_retention) ON %s TO %s', g.consumers, g.grantee);
    END LOOP;
END
$$;
