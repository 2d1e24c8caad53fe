-- semel: oldest-binary 1
--
-- The function add_timer sets a timer only if its id is free. Unlike schedule_timer, it never replaces one.
-- It locks no table.

-- Every timer has a record in processed_messages, which outlives it. So the insert of that record decides,
-- and of two concurrent calls exactly one returns true. A call that returns false keeps no lock on the timer.
-- Locks: the new record, then the new timer.
CREATE FUNCTION semel.add_timer(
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
    new_payload     bytea,
    new_key         bytea,
    new_key_hash    bigint,
    new_key_lock    bigint,
    new_traceparent text,
    new_tracestate  text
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
        -- The insert waits for a transaction that has changed the record. It must not wait for a running
        -- handler, which may need the caller's locks. But it should wait for a cancellation, which frees the id.
        -- So an existing record is tried once, and only if its timer is not due.
        IF EXISTS (SELECT FROM semel.processed_messages AS p WHERE p.consumer_id = consumer AND p.message_id = timer) THEN
            IF round > 1 OR NOT EXISTS (
                SELECT FROM semel.timers AS t WHERE t.consumer_id = consumer AND t.message_id = timer AND t.due_at > clock_timestamp()
            ) THEN
                RETURN false;
            END IF;
        END IF;

        INSERT INTO semel.processed_messages (consumer_id, message_id, message_text, fingerprint, outcome)
        VALUES (consumer, timer, record_text, new_fingerprint, 4) -- stored
        ON CONFLICT (consumer_id, message_id) DO NOTHING;
        IF FOUND THEN
            INSERT INTO semel.timers (
                consumer_id, message_id, message_text, due_at, fingerprint, message_type, correlation_id, causation_id,
                key_id, payload, key, key_hash, key_lock, traceparent, tracestate
            )
            VALUES (
                consumer, timer, timer_text, new_due_at, new_fingerprint, new_type, new_correlation, new_causation,
                new_key_id, new_payload, new_key, new_key_hash, new_key_lock, new_traceparent, new_tracestate
            );
            EXIT WHEN NOT FOUND;
            RETURN true;
        END IF;
    END LOOP;
    RAISE EXCEPTION 'a trigger, rule or policy dropped the timer or its record';
END
$$;

COMMENT ON FUNCTION semel.add_timer(int, text, uuid, text, text, timestamptz, bigint, text, text, text, text, bytea, bytea, bigint, bigint, text, text) IS 'Sets a timer unless its id has a record, for inbox.Timers and package jobs. False: nothing was changed.';

-- Roles that may call schedule_timer may call add_timer.
DO $$
DECLARE
    statement text;
BEGIN
    FOR statement IN
        SELECT DISTINCT format('GRANT EXECUTE ON FUNCTION %s TO %s', needed.oid::regprocedure,
            CASE acl.grantee WHEN 0 THEN 'PUBLIC' ELSE acl.grantee::regrole::text END)
        FROM pg_catalog.pg_class AS c
        JOIN pg_catalog.pg_proc AS earlier ON earlier.pronamespace = c.relnamespace AND earlier.proname = 'schedule_timer'
        JOIN pg_catalog.pg_proc AS needed ON needed.pronamespace = c.relnamespace AND needed.proname = 'add_timer'
        CROSS JOIN LATERAL aclexplode(coalesce(earlier.proacl, acldefault('f', earlier.proowner))) AS acl
        WHERE c.reltype = pg_typeof(NULL::semel.timers)
    LOOP
        EXECUTE statement;
    END LOOP;
END
$$;
