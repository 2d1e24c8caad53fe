-- Excludes other writers of an aggregate until the transaction ends.
-- Locks: an advisory lock on the aggregate's hash.
SELECT pg_advisory_xact_lock($1)
