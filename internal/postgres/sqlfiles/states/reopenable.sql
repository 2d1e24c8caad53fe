-- Whether an operator has resolved the call o, and can still reopen the dead letter of its message.
-- Without the call, that reopening would send the request again. A discard leaves each done call
-- for an operator to resolve, so no other call needs this: see states/unused.sql.
EXISTS (
    SELECT
    FROM semel.dead_letters AS d
    WHERE o.resolved_by IS NOT NULL
      AND d.consumer_id = o.consumer_id
      AND d.message_id = o.message_id
      AND d.reason <> 'mismatch'
      AND d.state = 'discarded'
      AND d.redacted_at IS NULL
)
