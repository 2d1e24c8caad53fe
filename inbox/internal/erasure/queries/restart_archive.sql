-- Abandons a batch that is begun and not filled, because its purge may have read an event before
-- it is blanked. That purge then begins another batch, and reads again.
-- Locks: the row. Index: archive_batches_open_idx.
DELETE FROM semel.archive_batches
WHERE done_at IS NULL
    AND event_ids IS NULL
