-- semel: oldest-binary 1
--
-- An operator's pause of a consumer: columns in a tiny table, which is not rewritten.
-- Older programs do not read them, and keep handling messages.
--
-- ALTER TABLE waits for all transactions that use the table. If it gives up, run it again.

ALTER TABLE semel.consumers
    ADD COLUMN paused_at timestamptz
        CONSTRAINT consumers_paused_at_check CHECK (isfinite(paused_at)),
    ADD COLUMN resumed_at timestamptz
        CONSTRAINT consumers_resumed_at_check CHECK (isfinite(resumed_at)),
    ADD COLUMN paused_by text,
    ADD COLUMN pause_reason text;

COMMENT ON COLUMN semel.consumers.paused_at IS 'When an operator paused the consumer. NULL: it is not paused.';
COMMENT ON COLUMN semel.consumers.resumed_at IS 'When its last pause ended. Messages that waited until then are not late.';

-- Each role that may record a consumer's settings may pause it too.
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
        EXECUTE format('GRANT UPDATE (paused_at, resumed_at, paused_by, pause_reason) ON %s TO %s', g.consumers, g.grantee);
    END LOOP;
END
$$;
