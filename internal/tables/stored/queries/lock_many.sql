-- Takes the lock of lock.sql for many keys. The caller sorts them to avoid deadlocks.
-- Locks: advisory ones of the database, by the numbers of consumer and key.
SELECT pg_advisory_xact_lock(k.number)
FROM unnest($1::bigint[]) AS k (number)
