-- A condition: no worker and no operator still needs the rows of the message m.
-- Locks: nothing. Index: the primary keys, and both indexes of dead_letters on the message's id.
NOT EXISTS (
    SELECT
    FROM semel.inbox_messages AS i
    WHERE i.consumer_id = m.consumer_id AND i.message_id = m.message_id
)
AND NOT EXISTS (
    SELECT
    FROM semel.processed_messages AS p
    WHERE p.consumer_id = m.consumer_id AND p.message_id = m.message_id
        AND (
            p.outcome = 4 -- stored, also as a timer
            OR p.outcome = 5 AND EXISTS ( -- the failed replay of a mismatch, whose letter has another id
                SELECT
                FROM semel.dead_letters AS d
                WHERE d.consumer_id = p.consumer_id AND d.fingerprint = p.fingerprint
                    AND d.reason = 'mismatch' AND d.state IN ('open', 'replaying')
            )
        )
)
AND NOT EXISTS (
    SELECT
    FROM semel.dead_letters AS d
    WHERE d.consumer_id = m.consumer_id AND d.message_id = m.message_id
        AND d.reason <> 'mismatch' AND d.state IN ('open', 'replaying')
)
AND NOT EXISTS ( -- the decision on a mismatch renews this message's record, but would skip a locked one
    SELECT
    FROM semel.dead_letters AS d
    WHERE d.consumer_id = m.consumer_id AND d.message_id = m.message_id
        AND d.reason = 'mismatch' AND d.state IN ('open', 'replaying')
)
AND NOT EXISTS (
    SELECT
    FROM semel.calls AS k
    WHERE k.consumer_id = m.consumer_id AND k.message_id = m.message_id
        AND (
            k.state IN (1, 4) -- started, unknown
            OR ( -- without a record of its own, the message is still in its broker, and will need the result
                SELECT (p.outcome = 2 AND starts_with(p.message_text, 'alias of ')) IS NOT TRUE
                FROM semel.processed_messages AS p
                WHERE p.consumer_id = k.consumer_id AND p.message_id = k.message_id
            ) IS NOT TRUE
        )
)
