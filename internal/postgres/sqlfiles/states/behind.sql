-- Whether the stored message b waits for the earlier messages of its key. Under a strict ordering it does
-- so even if it is ready, because its claim looks for them.
(
    b.parked_at IS NULL
    AND (b.ready_at IS NULL OR (
        SELECT c.settings ->> 'ordering' IN ('strict', 'via_inbox') FROM semel.consumers AS c WHERE c.id = b.consumer_id
    ) IS TRUE)
)
