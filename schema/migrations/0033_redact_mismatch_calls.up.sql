-- semel: oldest-binary 1
--
-- The error bodies of a mismatch's own calls end with the payload of its dead letter. Those calls are under
-- the hash of its id and fingerprint. The calls under its id belong to the first message, and stay.
--
-- It reads dead_letters once, for the letters that are already redacted. Then it waits for all transactions
-- that write to that table. If it gives up, run it again.

UPDATE semel.calls AS c
SET error_body_at = NULL, error_body = NULL, error_body_codec = NULL
FROM semel.dead_letters AS d
WHERE d.reason = 'mismatch' AND d.redacted_at IS NOT NULL
  AND c.consumer_id = d.consumer_id AND c.error_body IS NOT NULL
  AND c.message_id = (
      SELECT encode(set_byte(set_byte(h, 6, (get_byte(h, 6) & 15) | 128), 8, (get_byte(h, 8) & 63) | 128), 'hex')::uuid
      FROM substring(sha256(int4send(16) || uuid_send(d.message_id) || int4send(8) || int8send(d.fingerprint)) FOR 16) AS h
  );

CREATE OR REPLACE FUNCTION semel.error_bodies_purged() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off
AS $$
BEGIN
    IF TG_OP = 'UPDATE' THEN
        UPDATE semel.calls AS c
        SET error_body_at = NULL, error_body = NULL, error_body_codec = NULL
        WHERE c.consumer_id = NEW.consumer_id AND c.error_body IS NOT NULL
          AND c.message_id = CASE WHEN NEW.reason <> 'mismatch' THEN NEW.message_id ELSE (
              SELECT encode(set_byte(set_byte(h, 6, (get_byte(h, 6) & 15) | 128), 8, (get_byte(h, 8) & 63) | 128), 'hex')::uuid
              FROM substring(sha256(int4send(16) || uuid_send(NEW.message_id) || int4send(8) || int8send(NEW.fingerprint)) FOR 16) AS h
          ) END;
    ELSE
        UPDATE semel.calls AS c
        SET error_body_at = NULL, error_body = NULL, error_body_codec = NULL
        WHERE c.ctid = ANY (ARRAY(
            SELECT k.ctid
            FROM deleted AS d
            CROSS JOIN LATERAL ( -- one index lookup per letter: OFFSET prevents a scan of all calls
                SELECT ctid FROM semel.calls
                WHERE consumer_id = d.consumer_id AND error_body IS NOT NULL
                  AND message_id = CASE WHEN d.reason <> 'mismatch' THEN d.message_id ELSE (
                      SELECT encode(set_byte(set_byte(h, 6, (get_byte(h, 6) & 15) | 128), 8, (get_byte(h, 8) & 63) | 128), 'hex')::uuid
                      FROM substring(sha256(int4send(16) || uuid_send(d.message_id) || int4send(8) || int8send(d.fingerprint)) FOR 16) AS h
                  ) END
                OFFSET 0
            ) AS k
        ));
    END IF;
    RETURN NULL;
END
$$;

CREATE OR REPLACE TRIGGER dead_letters_bodies_redacted AFTER UPDATE OF redacted_at ON semel.dead_letters
    FOR EACH ROW WHEN (NEW.redacted_at IS NOT NULL)
    EXECUTE FUNCTION semel.error_bodies_purged();
