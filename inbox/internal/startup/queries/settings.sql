-- Returns the settings of the session that exactly-once handling depends on.
-- Locks: nothing.
SELECT current_setting('synchronous_commit'),
       current_setting('server_encoding'),
       current_setting('transaction_read_only')
