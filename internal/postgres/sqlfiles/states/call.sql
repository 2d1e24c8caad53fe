-- The state in which the call c is shown. A started call without a lease is unknown if its
-- message was processed, superseded or skipped, because no attempt will finish it.
-- Index: processed_messages_pkey.
CASE
    WHEN c.state <> 1 OR c.lease_until > clock_timestamp() THEN c.state
    WHEN (SELECT p.outcome FROM semel.processed_messages AS p WHERE p.consumer_id = c.consumer_id AND p.message_id = c.message_id) IN (1, 2, 3) THEN 4
    ELSE 1
END::smallint
