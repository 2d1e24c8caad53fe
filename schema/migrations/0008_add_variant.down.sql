-- semel: oldest-binary 1
--
-- Drops the recorded variants. A copy in another variant is then a mismatch.

ALTER TABLE semel.processed_messages
    DROP COLUMN variant;
