-- Adds an empty batch that is done, if the outbox has no batch. Concurrent purges may add one each.
-- Locks: nothing.
INSERT INTO semel.archive_batches (id, done_at)
SELECT gen_random_uuid(), clock_timestamp()
WHERE NOT EXISTS (SELECT FROM semel.archive_batches)
