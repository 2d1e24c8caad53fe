-- Whether the stored message i is in a backlog, and its earlier failures no longer count. Otherwise the
-- wait would turn a short fault into a lasting one. Failures that have spanned 3 minutes still count.
-- So does an error without an attempt: the message cannot be read, or has no handler.
(
    i.waits_for IS NOT NULL
    AND (i.attempts > 0 OR i.errors IS NULL)
    AND (i.last_failed_at >= i.first_failed_at + interval '3 minutes') IS NOT TRUE
)
