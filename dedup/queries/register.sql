-- Registers a consumer's name. No row: its number is taken, by the same name or by another.
-- No conflict target: concurrent registrations of one name may conflict on
-- either unique key.
-- Locks: the new row. Index: consumers_pkey, consumers_name_key.
INSERT INTO semel.consumers (id, name)
VALUES ($1, $2)
ON CONFLICT DO NOTHING
