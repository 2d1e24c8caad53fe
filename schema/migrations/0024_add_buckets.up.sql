-- semel: oldest-binary 1
--
-- The buckets that a consumer owns in this database: columns in a tiny table, which is not rewritten.
-- Older programs do not read them, and handle the messages of all buckets.
--
-- ALTER TABLE waits for all transactions that use the table. If it gives up, run it again.

ALTER TABLE semel.consumers
    ADD COLUMN bucket_first int NOT NULL DEFAULT 0,
    ADD COLUMN bucket_last int NOT NULL DEFAULT 0,
    ADD COLUMN bucket_count int NOT NULL DEFAULT 0,
    ADD CONSTRAINT consumers_buckets_check CHECK (bucket_first BETWEEN 0 AND bucket_last AND bucket_last < greatest(bucket_count, 1));

COMMENT ON COLUMN semel.consumers.bucket_first IS 'The first bucket that this database owns. Change the range only with semel consumer split.';
COMMENT ON COLUMN semel.consumers.bucket_last IS 'The last bucket that this database owns.';
COMMENT ON COLUMN semel.consumers.bucket_count IS 'The number of buckets of all databases together. 0: this database takes every message.';

-- Each role that may record a consumer's settings may store its range too.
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
        EXECUTE format('GRANT UPDATE (bucket_first, bucket_last, bucket_count) ON %s TO %s', g.consumers, g.grantee);
    END LOOP;
END
$$;
