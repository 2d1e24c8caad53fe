-- semel: oldest-binary 1
--
-- The outbox remembers its destination. Older relays neither read nor write it.
-- It creates one empty table, and locks no other.

CREATE TABLE semel.outbox_destination (
    only_row    boolean NOT NULL DEFAULT true,
    destination text,
    moving_to   text,
    CONSTRAINT outbox_destination_pkey PRIMARY KEY (only_row),
    CONSTRAINT outbox_destination_only_row_check CHECK (only_row)
);

COMMENT ON TABLE semel.outbox_destination IS 'Where the events go. A relay to another destination does not start. "semel outbox move" changes the row.';
COMMENT ON COLUMN semel.outbox_destination.destination IS 'A system and its target, such as "kafka orders". NULL: no relay has recorded one.';
COMMENT ON COLUMN semel.outbox_destination.moving_to IS 'A second destination that relays may have, until an operator finishes the move.';

-- Existing roles get the access that they have to the table relays.
DO $$
DECLARE
    statement text;
BEGIN
    FOR statement IN
        SELECT DISTINCT format('GRANT %s ON %s TO %s', acl.privilege_type, pg_typeof(NULL::semel.outbox_destination),
            CASE acl.grantee WHEN 0 THEN 'PUBLIC' ELSE acl.grantee::regrole::text END)
        FROM pg_catalog.pg_class AS c
        CROSS JOIN LATERAL aclexplode(coalesce(c.relacl, acldefault('r', c.relowner))) AS acl
        WHERE c.reltype = pg_typeof(NULL::semel.relays)
            AND acl.privilege_type IN ('SELECT', 'INSERT', 'UPDATE')
    LOOP
        EXECUTE statement;
    END LOOP;
END
$$;
