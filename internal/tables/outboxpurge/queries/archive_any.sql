-- Reports whether any archive batch exists, done or open.
-- Locks: nothing.
SELECT EXISTS (SELECT FROM semel.archive_batches)
