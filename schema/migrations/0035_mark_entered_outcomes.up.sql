-- semel: oldest-binary 1
--
-- A call records whether it is done only because an operator has said so. An operator can correct such a
-- statement, but not the provider's. No table is rewritten. Calls that are done already count as the provider's.

ALTER TABLE semel.calls
    ADD COLUMN done_by_operator boolean;

COMMENT ON COLUMN semel.calls.done_by_operator IS 'True if the outcome was unknown until an operator resolved the call as done. It counts only while entered_epoch equals epoch.';
