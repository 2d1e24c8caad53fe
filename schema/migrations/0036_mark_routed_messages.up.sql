-- semel: oldest-binary 1
--
-- A message records whether it has reached a route of its own in a handler.Mux, because a process that
-- lacks this route must then not skip it. Existing messages get the mark when they next reach a route.
--
-- No table is rewritten. Both tables are locked until the commit, which follows at once.

-- Stops autovacuum on both tables first, so that workers do not wait for that. It blocks no reader or writer.
LOCK TABLE semel.inbox_messages, semel.dead_letters IN SHARE UPDATE EXCLUSIVE MODE;

ALTER TABLE semel.inbox_messages
    ADD COLUMN routed boolean;

COMMENT ON COLUMN semel.inbox_messages.routed IS 'True if the message has reached a route of its own in some process. The fallback Skip then leaves it to other processes.';

ALTER TABLE semel.dead_letters
    ADD COLUMN routed boolean;

COMMENT ON COLUMN semel.dead_letters.routed IS 'As in inbox_messages. A replay copies it there.';
