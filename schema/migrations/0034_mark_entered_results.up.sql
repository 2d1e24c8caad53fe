-- semel: oldest-binary 1
--
-- A call records whether an operator has supplied its result, because only such a result may be replaced.
-- No table is rewritten. Results that exist already count as the provider's.

ALTER TABLE semel.calls
    ADD COLUMN entered_epoch bigint;

COMMENT ON COLUMN semel.calls.entered_epoch IS 'If it equals epoch, the result is from the operator in resolved_by, and not from the provider. Each new owner raises epoch, also in an older program.';
