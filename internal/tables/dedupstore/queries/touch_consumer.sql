-- Registers a consumer again. That changes nothing, but above READ COMMITTED it fails if a purge has
-- changed the consumer's row since the snapshot.
-- Locks: a new row. Index: consumers_pkey, consumers_name_key.
INSERT INTO semel.consumers (id, name)
VALUES ($1, $2)
ON CONFLICT DO NOTHING
