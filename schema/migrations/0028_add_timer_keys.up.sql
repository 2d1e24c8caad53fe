-- semel: oldest-binary 1
--
-- Timers get a key, a name and a trace context, and can be found by their cause.
-- Older programs go on calling set_timer.
--
-- No table is rewritten. While the indexes are built, timers is locked, and inbox_messages and
-- dead_letters take no writes. For large tables, first run ALTER TABLE yourself, and then each
-- CREATE INDEX with CONCURRENTLY. If such a build fails, drop its index and build it again.

-- Transactions use these tables in any order. So each attempt takes all locks or releases them, as in migration 9.
DO $$
DECLARE
    original text := current_setting('lock_timeout');
    max_ms   bigint := coalesce(nullif(extract(epoch FROM original::interval) * 1000, 0), 5000);
    wait_ms  bigint := least(100, max_ms);
BEGIN
    LOCK TABLE semel.timers, semel.inbox_messages, semel.dead_letters IN SHARE UPDATE EXCLUSIVE MODE; -- stops autovacuum
    LOOP
        BEGIN
            PERFORM set_config('lock_timeout', wait_ms::text, true);
            ALTER VIEW semel.stored ALTER COLUMN key DROP DEFAULT; -- only locks the view, without its tables
            LOCK TABLE semel.timers;
            LOCK TABLE semel.inbox_messages, semel.dead_letters IN SHARE MODE;
            EXIT;
        EXCEPTION WHEN lock_not_available OR deadlock_detected THEN
            IF wait_ms = max_ms THEN
                RAISE lock_not_available USING MESSAGE = 'a long transaction uses the tables: migrate again, or set a higher lock_timeout';
            END IF;
        END;
        PERFORM pg_sleep(wait_ms / 1000.0);
        wait_ms := least(2 * wait_ms, max_ms);
    END LOOP;
    PERFORM set_config('lock_timeout', original, true);
END
$$;

ALTER TABLE semel.timers
    ADD COLUMN IF NOT EXISTS key_hash    bigint,
    ADD COLUMN IF NOT EXISTS key_lock    bigint,
    ADD COLUMN IF NOT EXISTS key         bytea,
    ADD COLUMN IF NOT EXISTS name        text,
    ADD COLUMN IF NOT EXISTS traceparent text,
    ADD COLUMN IF NOT EXISTS tracestate  text;

COMMENT ON COLUMN semel.timers.key_hash IS 'As in inbox_messages.';
COMMENT ON COLUMN semel.timers.key_lock IS 'The advisory lock of the key. A worker holds it while it moves the timer into the inbox.';
COMMENT ON COLUMN semel.timers.name IS 'Later timers may have it again. An alias in processed_messages leads from a name to its latest timer.';

CREATE INDEX IF NOT EXISTS timers_key_idx
    ON semel.timers (consumer_id, key_hash, due_at)
    WHERE key_hash IS NOT NULL;

CREATE UNIQUE INDEX IF NOT EXISTS timers_name_idx
    ON semel.timers (name, consumer_id)
    WHERE name IS NOT NULL;

CREATE INDEX IF NOT EXISTS timers_causation_id_idx
    ON semel.timers (left(causation_id, 255) COLLATE "C")
    WHERE causation_id IS NOT NULL;

CREATE INDEX IF NOT EXISTS inbox_messages_timer_causation_id_idx
    ON semel.inbox_messages (left(causation_id, 255) COLLATE "C")
    WHERE origin_transport = 'timer' AND causation_id IS NOT NULL;

CREATE INDEX IF NOT EXISTS dead_letters_timer_causation_id_idx
    ON semel.dead_letters (left(causation_id, 255) COLLATE "C", (state = 'open'))
    WHERE origin_transport = 'timer' AND causation_id IS NOT NULL;

-- The successor of set_timer. With a name, it moves that name's latest timer, or else creates
-- the given one. Each step has a new snapshot, and a writer that has lost a race begins a new round.
-- A call that comes too late keeps no lock, and never waits for the timer's handler.
-- Locks: the timer or the name's alias, then the timer's record.
CREATE FUNCTION semel.schedule_timer(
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
    new_tracestate  text,
    timer_name      text,
    name_alias      uuid
) RETURNS boolean
    LANGUAGE plpgsql VOLATILE PARALLEL UNSAFE
    SET search_path = pg_catalog
    SET enable_seqscan = off -- a session keeps the plans that it made while the tables were small
AS $$
DECLARE
    latest     uuid := timer;
    alias_text text;
    alias_time timestamptz;
    too_late   boolean;
BEGIN
    IF NOT EXISTS (SELECT FROM semel.consumers AS c WHERE c.id = consumer AND c.name = consumer_name) THEN
        INSERT INTO semel.consumers (id, name) VALUES (consumer, consumer_name) ON CONFLICT DO NOTHING;
        IF NOT EXISTS (SELECT FROM semel.consumers AS c WHERE c.id = consumer AND c.name = consumer_name) THEN
            RAISE unique_violation USING MESSAGE = 'another consumer has the number of this name: choose another name';
        END IF;
    END IF;

    FOR round IN 1..100 LOOP
        IF timer_name IS NOT NULL THEN
            SELECT p.message_text, p.processed_at
            INTO alias_text, alias_time
            FROM semel.processed_messages AS p
            WHERE p.consumer_id = consumer
                AND p.message_id = name_alias;

            -- A new name continues a timer that has it as its id. IS TRUE keeps the planner off the primary key.
            latest := coalesce(
                (SELECT t.message_id FROM semel.timers AS t WHERE t.name = timer_name AND (t.consumer_id = consumer) IS TRUE),
                semel.message_id(coalesce(substr(alias_text, length('alias of ') + 1), timer_name))
            );
        END IF;

        UPDATE semel.timers AS t
        SET due_at = new_due_at, set_at = clock_timestamp(), fingerprint = new_fingerprint,
            message_type = new_type, correlation_id = new_correlation, causation_id = new_causation,
            key_id = new_key_id, payload = new_payload, key = new_key, key_hash = new_key_hash, key_lock = new_key_lock,
            traceparent = new_traceparent, tracestate = new_tracestate, name = coalesce(t.name, timer_name)
        WHERE t.consumer_id = consumer
            AND t.message_id = latest
            AND t.due_at > clock_timestamp();
        IF FOUND THEN
            UPDATE semel.processed_messages AS p
            SET fingerprint = new_fingerprint
            WHERE p.consumer_id = consumer
                AND p.message_id = latest
                AND p.fingerprint IS DISTINCT FROM new_fingerprint;
            RETURN true;
        END IF;

        -- A used id is refused, and so is a name whose timer is stored (4) or dead (5).
        -- In the timer's own handler, the claim has already given its record a final outcome.
        too_late := coalesce(
            (SELECT t.due_at <= clock_timestamp() FROM semel.timers AS t WHERE t.consumer_id = consumer AND t.message_id = latest),
            (
                SELECT true
                FROM semel.processed_messages AS p
                WHERE p.consumer_id = consumer
                    AND p.message_id = latest
                    AND (latest = timer OR p.outcome IN (4, 5))
            )
        );
        IF too_late THEN
            -- The caller relies on the handler to set the name again. If that has finished since
            -- the transaction's snapshot, this lock raises a serialization failure.
            IF timer_name IS NOT NULL AND current_setting('transaction_isolation') <> 'read committed' THEN
                BEGIN
                    PERFORM FROM semel.processed_messages AS p
                    WHERE p.consumer_id = consumer
                        AND p.message_id = latest
                    FOR SHARE SKIP LOCKED;
                    RAISE no_data_found;
                EXCEPTION WHEN no_data_found THEN
                    NULL; -- the rollback of this block releases the lock
                END;
            END IF;
            RETURN false;
        END IF;
        CONTINUE WHEN NOT too_late; -- another transaction has just scheduled it

        IF timer_name IS NOT NULL THEN
            IF EXISTS (SELECT FROM semel.processed_messages AS p WHERE p.consumer_id = consumer AND p.message_id = timer) THEN
                RETURN false; -- the same message has set this name before
            ELSIF alias_time IS NULL THEN
                INSERT INTO semel.processed_messages (consumer_id, message_id, message_text, outcome)
                VALUES (consumer, name_alias, 'alias of ' || timer_text, 2) -- superseded
                ON CONFLICT (consumer_id, message_id) DO NOTHING;
            ELSE
                UPDATE semel.processed_messages AS p
                SET message_text = 'alias of ' || timer_text, processed_at = clock_timestamp()
                WHERE p.consumer_id = consumer
                    AND p.message_id = name_alias
                    AND p.processed_at = alias_time;
            END IF;
            CONTINUE WHEN NOT FOUND;
        END IF;

        INSERT INTO semel.processed_messages (consumer_id, message_id, message_text, fingerprint, outcome)
        VALUES (consumer, timer, record_text, new_fingerprint, 4) -- stored
        ON CONFLICT (consumer_id, message_id) DO NOTHING;
        IF FOUND THEN
            INSERT INTO semel.timers (
                consumer_id, message_id, message_text, due_at, fingerprint, message_type, correlation_id, causation_id,
                key_id, payload, key, key_hash, key_lock, traceparent, tracestate, name
            )
            VALUES (
                consumer, timer, timer_text, new_due_at, new_fingerprint, new_type, new_correlation, new_causation,
                new_key_id, new_payload, new_key, new_key_hash, new_key_lock, new_traceparent, new_tracestate, timer_name
            );
            EXIT WHEN NOT FOUND;
            RETURN true;
        END IF;
    END LOOP;
    RAISE EXCEPTION 'a trigger, rule or policy dropped the timer or its record';
END
$$;

COMMENT ON FUNCTION semel.schedule_timer(int, text, uuid, text, text, timestamptz, bigint, text, text, text, text, bytea, bytea, bigint, bigint, text, text, text, uuid) IS 'Sets or moves a timer, for inbox.Timers. False: the timer is due and unfinished, or its id has a record.';

-- Completes the inbox row of a timer, at the end of the statement that has moved it.
-- Older programs copy neither key nor trace. Newer ones lock the key during that statement,
-- so only a later snapshot shows whether the row is the first of its key.
-- A trigger on inbox_messages would slow all other writers of that table.
CREATE FUNCTION semel.timer_moved() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off
AS $$
BEGIN
    IF OLD.key_hash IS NOT NULL THEN
        UPDATE semel.inbox_messages AS i
        SET key = OLD.key,
            key_hash = OLD.key_hash,
            occurred_at = NULL, -- a version guard by time would drop the timer as an old state of its key
            (place, ready_at) = (
                SELECT coalesce(max(previous.place), 0) + 1, CASE WHEN count(*) = 0 THEN OLD.due_at ELSE i.ready_at END
                FROM (
                    SELECT CASE WHEN b.place BETWEEN 1 AND 4611686018427387903 THEN b.place END AS place
                    FROM semel.inbox_messages AS b
                    WHERE b.consumer_id = OLD.consumer_id
                        AND b.key_hash = OLD.key_hash
                        AND b.seq < i.seq
                    ORDER BY b.seq DESC
                    LIMIT 1
                ) AS previous
            )
        WHERE i.consumer_id = OLD.consumer_id
            AND i.message_id = OLD.message_id
            AND i.place IS NULL;
    END IF;

    IF OLD.traceparent IS NOT NULL THEN -- the header of a codec must remain the last
        UPDATE semel.inbox_messages AS i
        SET header_names = (ARRAY['traceparent', 'tracestate'])[:n] || i.header_names,
            header_values = (ARRAY[convert_to(OLD.traceparent, 'UTF8'), convert_to(OLD.tracestate, 'UTF8')])[:n] || i.header_values,
            header_tags = concat(repeat('+', n), i.header_tags)
        FROM num_nonnulls(OLD.traceparent, OLD.tracestate) AS n
        WHERE i.consumer_id = OLD.consumer_id
            AND i.message_id = OLD.message_id
            AND i.header_names[1] IS DISTINCT FROM 'traceparent';
    END IF;
    RETURN NULL;
END
$$;

COMMENT ON FUNCTION semel.timer_moved() IS 'Gives a timer that has entered the inbox its key, its place in that key, and its trace context.';

REVOKE EXECUTE ON FUNCTION semel.timer_moved() FROM PUBLIC;

CREATE TRIGGER timer_moved
    AFTER DELETE ON semel.timers
    FOR EACH ROW
    WHEN (OLD.key_hash IS NOT NULL OR OLD.traceparent IS NOT NULL)
    EXECUTE FUNCTION semel.timer_moved();

CREATE OR REPLACE VIEW semel.stored AS
SELECT
    i.seq,
    coalesce(c.name, 'consumer ' || i.consumer_id) AS consumer,
    coalesce(i.message_text, d.message_text, i.message_id::text) AS message,
    coalesce(i.message_type, d.message_type) AS message_type,
    CASE
        WHEN i.parked_at IS NOT NULL THEN 'parked'
        WHEN i.ready_at IS NULL THEN 'behind'
        WHEN i.ready_at <= clock_timestamp() THEN 'ready'
        WHEN i.lease_owner IS NOT NULL THEN 'taken'
        ELSE 'delayed'
    END AS state,
    semel.as_text(coalesce(i.key, d.key)) AS key,
    i.ready_at,
    i.attempts,
    i.stored_at,
    i.parked_at,
    i.first_failed_at,
    i.last_failed_at,
    i.errors,
    i.dead_letter_id,
    i.consumer_id,
    i.message_id,
    coalesce(i.correlation_id, d.correlation_id) AS correlation_id,
    octet_length(coalesce(i.payload, d.payload)) AS payload_bytes,
    semel.as_text(coalesce(i.payload, d.payload)) AS payload
FROM semel.inbox_messages AS i
LEFT JOIN semel.consumers AS c ON c.id = i.consumer_id
LEFT JOIN semel.dead_letters AS d ON d.id = i.dead_letter_id
UNION ALL
SELECT
    t.seq, coalesce(c.name, 'consumer ' || t.consumer_id), t.message_text, t.message_type,
    CASE WHEN t.due_at <= clock_timestamp() THEN 'ready' ELSE 'scheduled' END,
    semel.as_text(t.key), t.due_at, 0, t.set_at, NULL, NULL, NULL, NULL, NULL,
    t.consumer_id, t.message_id, t.correlation_id, octet_length(t.payload), semel.as_text(t.payload)
FROM semel.timers AS t
LEFT JOIN semel.consumers AS c ON c.id = t.consumer_id;

-- Roles that may call set_timer may call its successor, and the function that it uses.
DO $$
DECLARE
    statement text;
BEGIN
    FOR statement IN
        SELECT DISTINCT format('GRANT EXECUTE ON FUNCTION %s TO %s', needed.oid::regprocedure,
            CASE acl.grantee WHEN 0 THEN 'PUBLIC' ELSE acl.grantee::regrole::text END)
        FROM pg_catalog.pg_class AS c
        JOIN pg_catalog.pg_proc AS earlier ON earlier.pronamespace = c.relnamespace AND earlier.proname = 'set_timer'
        JOIN pg_catalog.pg_proc AS needed ON needed.pronamespace = c.relnamespace AND needed.proname IN ('schedule_timer', 'message_id')
        CROSS JOIN LATERAL aclexplode(coalesce(earlier.proacl, acldefault('f', earlier.proowner))) AS acl
        WHERE c.reltype = pg_typeof(NULL::semel.timers)
    LOOP
        EXECUTE statement;
    END LOOP;
END
$$;
