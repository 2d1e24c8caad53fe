-- The function set_timer returns, as migration 22 has created it.

-- This is a function because each step needs a new snapshot: it may have waited for
-- a transaction that set or cancelled the same id. Locks: the timer, then its record.
CREATE FUNCTION semel.set_timer(
    consumer        int,
    consumer_name   text,
    timer           uuid,
    timer_text      text,
    record_text     text,
    new_due_at      timestamptz,
    new_fingerprint bigint,
    new_type        text,
    new_correlation text,
    new_causation   text,
    new_key_id      text,
    new_payload     bytea
) RETURNS boolean
    LANGUAGE plpgsql VOLATILE PARALLEL UNSAFE
    SET search_path = pg_catalog
    SET enable_seqscan = off -- a session keeps the plans that it made while the tables were small
AS $$
BEGIN
    IF NOT EXISTS (SELECT FROM semel.consumers AS c WHERE c.id = consumer AND c.name = consumer_name) THEN
        INSERT INTO semel.consumers (id, name) VALUES (consumer, consumer_name) ON CONFLICT DO NOTHING;
        IF NOT EXISTS (SELECT FROM semel.consumers AS c WHERE c.id = consumer AND c.name = consumer_name) THEN
            RAISE unique_violation USING MESSAGE = 'another consumer has the number of this name: choose another name';
        END IF;
    END IF;

    FOR round IN 1..100 LOOP
        UPDATE semel.timers AS t
        SET due_at = new_due_at, set_at = clock_timestamp(), fingerprint = new_fingerprint,
            message_type = new_type, correlation_id = new_correlation, causation_id = new_causation,
            key_id = new_key_id, payload = new_payload
        WHERE t.consumer_id = consumer
            AND t.message_id = timer
            AND t.due_at > clock_timestamp();
        IF FOUND THEN
            UPDATE semel.processed_messages AS p
            SET fingerprint = new_fingerprint
            WHERE p.consumer_id = consumer
                AND p.message_id = timer
                AND p.fingerprint IS DISTINCT FROM new_fingerprint;
            RETURN true;
        END IF;

        -- The read comes first, because the claim would wait for a worker that handles the timer.
        IF coalesce(
            (SELECT t.due_at <= clock_timestamp() FROM semel.timers AS t WHERE t.consumer_id = consumer AND t.message_id = timer),
            EXISTS (SELECT FROM semel.processed_messages AS p WHERE p.consumer_id = consumer AND p.message_id = timer)
        ) THEN
            RETURN false;
        END IF;

        INSERT INTO semel.processed_messages (consumer_id, message_id, message_text, fingerprint, outcome)
        VALUES (consumer, timer, record_text, new_fingerprint, 4) -- stored
        ON CONFLICT (consumer_id, message_id) DO NOTHING;
        IF FOUND THEN
            INSERT INTO semel.timers (consumer_id, message_id, message_text, due_at, fingerprint, message_type, correlation_id, causation_id, key_id, payload)
            VALUES (consumer, timer, timer_text, new_due_at, new_fingerprint, new_type, new_correlation, new_causation, new_key_id, new_payload);
            EXIT WHEN NOT FOUND;
            RETURN true;
        END IF;
    END LOOP;
    RAISE EXCEPTION 'a trigger, rule or policy dropped the timer or its record';
END
$$;

COMMENT ON FUNCTION semel.set_timer(int, text, uuid, text, text, timestamptz, bigint, text, text, text, text, bytea) IS 'Sets or moves a timer, for inbox.Timers. False: the timer is due, or its id has a record.';

-- Roles that may call its successor may call it.
DO $$
DECLARE
    statement text;
BEGIN
    FOR statement IN
        SELECT DISTINCT format('GRANT EXECUTE ON FUNCTION %s TO %s', restored.oid::regprocedure,
            CASE acl.grantee WHEN 0 THEN 'PUBLIC' ELSE acl.grantee::regrole::text END)
        FROM pg_catalog.pg_class AS c
        JOIN pg_catalog.pg_proc AS successor ON successor.pronamespace = c.relnamespace AND successor.proname = 'schedule_timer'
        JOIN pg_catalog.pg_proc AS restored ON restored.pronamespace = c.relnamespace AND restored.proname = 'set_timer'
        CROSS JOIN LATERAL aclexplode(coalesce(successor.proacl, acldefault('f', successor.proowner))) AS acl
        WHERE c.reltype = pg_typeof(NULL::semel.timers)
    LOOP
        EXECUTE statement;
    END LOOP;
END
$$;
