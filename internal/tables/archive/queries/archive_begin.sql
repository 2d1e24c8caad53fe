-- Begins a batch unless one is open. Rows read afterwards are in no earlier
-- batch.
-- Locks: the index entry, for a moment. Index: archive_batches_open_idx.
INSERT INTO semel.archive_batches (id)
VALUES ($1)
ON CONFLICT DO NOTHING
