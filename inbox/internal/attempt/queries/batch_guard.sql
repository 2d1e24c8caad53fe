-- Makes a handler's own COMMIT fail, because it would record messages of the batch that have not run.
-- COMMIT evaluates an open cursor WITH HOLD, and this one reads an unknown setting. The engine
-- closes the cursor before it commits.
-- Locks: nothing.
DECLARE semel_batch CURSOR WITH HOLD FOR
SELECT current_setting('a handler must not commit')
