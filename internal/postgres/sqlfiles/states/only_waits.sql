-- Whether the stored message i is in a line, and its earlier failures no longer count. Otherwise the
-- wait would turn a short fault into a lasting one. Failures that have spanned 3 minutes still count.
(i.waits_for IS NOT NULL AND (i.last_failed_at >= i.first_failed_at + interval '3 minutes') IS NOT TRUE)
