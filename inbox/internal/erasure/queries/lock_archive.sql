-- Keeps a purge from beginning or filling an archive batch while events are blanked.
LOCK TABLE semel.archive_batches IN SHARE ROW EXCLUSIVE MODE
