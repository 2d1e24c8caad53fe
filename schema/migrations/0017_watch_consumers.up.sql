-- semel: oldest-binary 1
--
-- The last traces of a stopped consumer, and its retirement: columns in a tiny
-- table, which is not rewritten. Triggers fill them, so the purges of older programs do too.
--
-- ALTER TABLE waits for all transactions that use the table. If it gives up, run it again.

-- The triggers come first, because a purge locks these tables before it locks consumers.
CREATE FUNCTION semel.activity_processes_purged() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path = pg_catalog, pg_temp SET jit = off
AS $$
BEGIN
    UPDATE semel.consumers AS c
    SET ran_until = greatest(c.ran_until, d.seen_at)
    FROM (SELECT consumer_id, max(seen_at) AS seen_at FROM deleted WHERE NOT on_demand GROUP BY consumer_id) AS d
    WHERE c.id = d.consumer_id
        AND NOT EXISTS (
            SELECT
            FROM semel.activity_processes AS p
            WHERE p.consumer_id = d.consumer_id AND p.seen_at > d.seen_at AND NOT p.on_demand
        );
    RETURN NULL;
END
$$;

CREATE FUNCTION semel.activity_figures_purged() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path = pg_catalog, pg_temp SET jit = off
AS $$
BEGIN
    UPDATE semel.consumers AS c
    SET counted_at = d.minute, counted_backlog = d.backlog
    FROM (
        SELECT DISTINCT ON (consumer_id) consumer_id, minute, coalesce(waiting, 0) + in_broker AS backlog
        FROM deleted
        WHERE in_broker IS NOT NULL
        ORDER BY consumer_id, minute DESC
    ) AS d
    WHERE c.id = d.consumer_id
        AND (c.counted_at IS NULL OR c.counted_at < d.minute)
        AND NOT EXISTS (
            SELECT
            FROM semel.activity_figures AS f
            WHERE f.consumer_id = d.consumer_id AND f.minute > d.minute AND f.in_broker IS NOT NULL
        );
    RETURN NULL;
END
$$;

REVOKE EXECUTE ON FUNCTION semel.activity_processes_purged(), semel.activity_figures_purged() FROM PUBLIC;

CREATE TRIGGER activity_figures_purged AFTER DELETE ON semel.activity_figures
    REFERENCING OLD TABLE AS deleted FOR EACH STATEMENT EXECUTE FUNCTION semel.activity_figures_purged();

CREATE TRIGGER activity_processes_purged AFTER DELETE ON semel.activity_processes
    REFERENCING OLD TABLE AS deleted FOR EACH STATEMENT EXECUTE FUNCTION semel.activity_processes_purged();

ALTER TABLE semel.consumers
    ADD COLUMN ran_until timestamptz,
    ADD COLUMN counted_at timestamptz,
    ADD COLUMN counted_backlog bigint,
    ADD COLUMN retired_at timestamptz
        CONSTRAINT consumers_retired_at_check CHECK (isfinite(retired_at));

COMMENT ON COLUMN semel.consumers.ran_until IS 'The last sign of life of Run or Work, once a purge has deleted it from activity_processes.';
COMMENT ON COLUMN semel.consumers.counted_backlog IS 'The last sample that included the broker, once a purge has deleted it from activity_figures.';
COMMENT ON COLUMN semel.consumers.retired_at IS 'When an operator said that the consumer need not run. A later sign of life overrules it.';

-- Each role that may record a consumer's settings may retire it too.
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
        EXECUTE format('GRANT UPDATE (retired_at) ON %s TO %s', g.consumers, g.grantee);
    END LOOP;
END
$$;
