-- semel: oldest-binary 1
--
-- A call records whether its outcome "done" is from an operator, because only such an outcome may be corrected.
-- No table is rewritten. Existing done calls count as confirmed by the provider.

ALTER TABLE semel.calls
    ADD COLUMN done_by_operator boolean;

COMMENT ON COLUMN semel.calls.done_by_operator IS 'True if an operator has resolved the call as done, and the provider has not confirmed it. It counts only while entered_epoch equals epoch.';
