-- The calls of a mismatch keep their error bodies again after its dead letter is redacted or deleted.

CREATE OR REPLACE FUNCTION semel.error_bodies_purged() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off
AS $$
BEGIN
    IF TG_OP = 'UPDATE' THEN
        UPDATE semel.calls AS c
        SET error_body_at = NULL, error_body = NULL, error_body_codec = NULL
        WHERE c.consumer_id = NEW.consumer_id AND c.message_id = NEW.message_id AND c.error_body IS NOT NULL;
    ELSE
        UPDATE semel.calls AS c
        SET error_body_at = NULL, error_body = NULL, error_body_codec = NULL
        WHERE c.ctid = ANY (ARRAY(
            SELECT k.ctid
            FROM deleted AS d
            CROSS JOIN LATERAL ( -- one index lookup per letter: OFFSET prevents a scan of all calls
                SELECT ctid FROM semel.calls
                WHERE consumer_id = d.consumer_id AND message_id = d.message_id AND error_body IS NOT NULL
                OFFSET 0
            ) AS k
            WHERE d.reason <> 'mismatch'
        ));
    END IF;
    RETURN NULL;
END
$$;

CREATE OR REPLACE TRIGGER dead_letters_bodies_redacted AFTER UPDATE OF redacted_at ON semel.dead_letters
    FOR EACH ROW WHEN (NEW.redacted_at IS NOT NULL AND NEW.reason <> 'mismatch')
    EXECUTE FUNCTION semel.error_bodies_purged();
