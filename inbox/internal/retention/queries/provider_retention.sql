-- Returns the time for which the webhook providers of consumer $1 may send
-- copies, in microseconds. 0: no preset has asked for one.
-- Locks: nothing. Index: consumers_pkey.
SELECT coalesce(extract(epoch FROM max(c.provider_retention)) * 1000000, 0)::bigint
FROM semel.consumers AS c
WHERE c.id = $1
