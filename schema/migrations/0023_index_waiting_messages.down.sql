-- Drops only an index.

DROP INDEX semel.inbox_messages_behind_idx;
