-- Counts the shards without a live owner, also those whose lease row is missing.
-- Locks: nothing. Index: none, the table is tiny.
SELECT greatest(256 - coalesce(sum(l.hi - l.lo + 1), 0), 0)::int
FROM semel.relay_leases AS l
WHERE l.expires_at > clock_timestamp()
  AND EXISTS (SELECT FROM semel.relays AS r WHERE r.id = l.owner AND r.alive_until > clock_timestamp())
