-- Records the destination $1 unless the outbox has one, and returns the row. It is a single statement, so
-- that a frozen relay cannot hold the lock.
-- Locks: the table's row. Index: outbox_destination_pkey.
INSERT INTO semel.outbox_destination AS d (destination)
VALUES ($1::text)
ON CONFLICT (only_row) DO UPDATE
SET destination = coalesce(d.destination, excluded.destination)
RETURNING d.destination, coalesce(d.moving_to, '')
