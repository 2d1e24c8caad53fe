-- semel: oldest-binary 1
--
-- Drops the checks. It waits for all transactions that use the tables. With
-- lock_timeout=200ms in the connection string it gives up instead; then run it again.

ALTER TABLE semel.consumers
    DROP CONSTRAINT consumers_purged_before_check;

ALTER TABLE semel.inbox_messages
    DROP CONSTRAINT inbox_messages_finite_times_check;

ALTER TABLE semel.dead_letters
    DROP CONSTRAINT dead_letters_count_check,
    DROP CONSTRAINT dead_letters_errors_check,
    DROP CONSTRAINT dead_letters_resolved_at_check,
    DROP CONSTRAINT dead_letters_redacted_at_check;

ALTER TABLE semel.calls
    DROP CONSTRAINT calls_times_check,
    DROP CONSTRAINT calls_epoch_check;

ALTER TABLE semel.relay_leases
    DROP CONSTRAINT relay_leases_lo_check,
    DROP CONSTRAINT relay_leases_epoch_check;

ALTER FUNCTION semel.outbox_write_bytes(text, text, text, bytea, jsonb, uuid, bigint)
    RESET standard_conforming_strings;
