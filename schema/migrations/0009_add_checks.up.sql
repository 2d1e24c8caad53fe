-- semel: oldest-binary 1
--
-- Refuses rows that only a manual edit can make. NOT VALID skips the old rows, so the
-- locks are short. Apply migration 10 directly afterwards: until it has repaired a
-- damaged row, every update of that row fails.
--
-- PostgreSQL parses a table's checks for each statement. So inbox_messages has one,
-- and processed_messages and key_versions have none. The outbox has none either,
-- and a restore must accept every row of an old archive.

-- Stops autovacuum on these tables. It blocks no reader or writer.
LOCK TABLE semel.consumers, semel.inbox_messages, semel.dead_letters, semel.calls, semel.relay_leases
    IN SHARE UPDATE EXCLUSIVE MODE;

-- Workers use these tables in any order, so a plain wait could deadlock. Each round
-- takes all locks or releases them. The wait for a table doubles up to the session's
-- lock_timeout, or 5 seconds without one.
DO $$
DECLARE
    original text := current_setting('lock_timeout');
    max_ms   bigint := coalesce(nullif(extract(epoch FROM original::interval) * 1000, 0), 5000);
    wait_ms  bigint := least(100, max_ms);
BEGIN
    LOOP
        BEGIN
            PERFORM set_config('lock_timeout', wait_ms::text, true);
            LOCK TABLE semel.consumers, semel.inbox_messages, semel.dead_letters, semel.calls, semel.relay_leases;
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

ALTER TABLE semel.consumers
    ADD CONSTRAINT consumers_purged_before_check CHECK (isfinite(purged_before)) NOT VALID;

ALTER TABLE semel.inbox_messages
    ADD CONSTRAINT inbox_messages_finite_times_check CHECK (isfinite(ready_at) AND isfinite(stored_at) AND isfinite(first_failed_at)) NOT VALID;

-- Counters end at 2^62, far from an overflow.
ALTER TABLE semel.dead_letters
    ADD CONSTRAINT dead_letters_count_check CHECK (count BETWEEN 1 AND 4611686018427387904) NOT VALID,
    ADD CONSTRAINT dead_letters_errors_check CHECK (CASE WHEN array_ndims(errors) > 1 THEN false ELSE array_position(errors, NULL) IS NULL END) NOT VALID,
    ADD CONSTRAINT dead_letters_resolved_at_check CHECK (resolved_at IS NOT NULL OR state NOT IN ('resolved', 'discarded')) NOT VALID,
    ADD CONSTRAINT dead_letters_redacted_at_check CHECK (redacted_at BETWEEN '1000-01-01Z' AND '9999-01-01Z') NOT VALID;

ALTER TABLE semel.calls
    ADD CONSTRAINT calls_times_check CHECK (
        least(created_at, lease_until, deadline, sent_first_at) >= '1000-01-01Z'
        AND updated_at >= '2000-01-01Z'
        AND greatest(created_at, updated_at, lease_until, deadline, sent_first_at) <= '9999-01-01Z'
    ) NOT VALID,
    ADD CONSTRAINT calls_epoch_check CHECK (epoch BETWEEN 1 AND 4611686018427387904) NOT VALID;

ALTER TABLE semel.relay_leases
    ADD CONSTRAINT relay_leases_lo_check CHECK (lo = lo & 252) NOT VALID,
    ADD CONSTRAINT relay_leases_epoch_check CHECK (epoch BETWEEN 0 AND 4611686018427387904) NOT VALID;

-- Its pattern for occurred-at contains backslashes.
ALTER FUNCTION semel.outbox_write_bytes(text, text, text, bytea, jsonb, uuid, bigint)
    SET standard_conforming_strings = on;
