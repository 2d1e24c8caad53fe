-- The live relays that have recorded their destination. A relay's process has the relay's id.
-- Locks: nothing. Index: activity_processes_pkey.
SELECT r.name, p.in_broker::text
FROM semel.relays AS r
JOIN semel.activity_processes AS p ON p.id = r.id
WHERE r.alive_until > clock_timestamp()
  AND p.in_broker IS NOT NULL
ORDER BY r.name, r.id
