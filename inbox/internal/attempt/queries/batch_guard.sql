-- Makes a handler's own COMMIT fail, which would record neighbours that have not run.
-- COMMIT evaluates an open cursor WITH HOLD, and this setting does not exist. The engine
-- closes the cursor before it commits.
-- Locks: nothing.
DECLARE semel_batch CURSOR WITH HOLD FOR
SELECT current_setting('a handler must not commit')
