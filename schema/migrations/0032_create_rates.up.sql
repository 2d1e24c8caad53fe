-- semel: oldest-binary 1
--
-- The turns of the requests under httpbreaker's MaxRate. Only a program with that setting uses the table.
-- It creates one empty table, and locks no other.

CREATE TABLE semel.rates (
    name_id uuid        NOT NULL,
    next_at timestamptz NOT NULL,
    free_at timestamptz NOT NULL,
    CONSTRAINT rates_pkey PRIMARY KEY (name_id)
) WITH (fillfactor = 50); -- each request updates a row

COMMENT ON TABLE semel.rates IS 'One row for each host or account under MaxRate. A row whose times have passed may be deleted.';
COMMENT ON COLUMN semel.rates.name_id IS 'A hash of the breaker''s name.';
COMMENT ON COLUMN semel.rates.next_at IS 'The first turn that no request has booked.';
COMMENT ON COLUMN semel.rates.free_at IS 'The first turn that is neither booked nor promised to a waiting message.';

-- Roles that can make calls can book their turns.
DO $$
DECLARE
    statement text;
BEGIN
    FOR statement IN
        SELECT DISTINCT format('GRANT SELECT, INSERT, UPDATE, DELETE ON %s TO %s', pg_typeof(NULL::semel.rates),
            CASE acl.grantee WHEN 0 THEN 'PUBLIC' ELSE acl.grantee::regrole::text END)
        FROM pg_catalog.pg_class AS c
        CROSS JOIN LATERAL aclexplode(coalesce(c.relacl, acldefault('r', c.relowner))) AS acl
        WHERE c.reltype = pg_typeof(NULL::semel.calls)
            AND acl.privilege_type = 'INSERT'
    LOOP
        EXECUTE statement;
    END LOOP;
END
$$;
