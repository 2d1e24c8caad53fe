-- The relays that are alive or were seen within the period $1, with the destination that each has recorded.
-- A relay's process has the relay's id. Locks: nothing. Index: activity_processes_consumer_id_idx.
SELECT p.name, coalesce(p.in_broker::text, ''), r.id IS NOT NULL
FROM semel.activity_processes AS p
LEFT JOIN semel.relays AS r ON r.id = p.id AND r.alive_until > clock_timestamp()
WHERE p.consumer_id IS NULL
  AND (r.id IS NOT NULL OR p.seen_at > clock_timestamp() - $1::interval)
ORDER BY p.seen_at DESC
