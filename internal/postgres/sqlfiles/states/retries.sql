-- Whether the stored message i waits for a retry, or is being retried. It then belongs to the group of
-- retry_cause.sql. A message without an error counts only while it is delayed. Compared with now(), a
-- message that has become ready since the transaction began would look delayed too.
(
    i.ready_at IS NOT NULL
    AND i.waits_for IS NULL
    AND (i.errors[1] IS NOT NULL OR i.ready_at > clock_timestamp() AND i.lease_owner IS NULL)
)
