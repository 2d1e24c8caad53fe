-- Serializes the writers of a key until the transaction ends. So seq follows the order
-- of commits, and a removal sees all later messages.
-- Locks: an advisory one of the database, by the number of consumer and key.
SELECT pg_advisory_xact_lock($1)
