-- Counts the order outcomes from the tables and the providers' ledger files.
-- $1: all order ids of the input.
-- $2: the ids of orders whose payment fails.
--
-- An order has one invoice at a provider. If its payment fails, it is cancelled
-- and also has a credit note. A dead document, or one that waits behind it, is
-- neither missing nor lost.
--
-- missing: orders without an invoice.
--
-- lost: orders not confirmed, not charged, or not cancelled after a failed
-- payment. Also orders with an absent credit note, an unrequested document, or
-- a missing or wrong provider id.
--
-- doubled: extra documents, requests and payments per order.
WITH input AS (
    SELECT id, id = ANY ($2::text[]) AS fails
    FROM unnest($1::text[]) AS id
), document AS (
    SELECT id, 'INV-' || id AS number, false AS note FROM input
    UNION ALL
    SELECT id, 'CN-' || id, true FROM input WHERE fails
), effect AS (
    SELECT number, count(*) AS times, array_agg(e.id) AS provider_ids
    FROM provider_effects AS e
    GROUP BY number
), request AS (
    SELECT number, count(*) AS times, min(provider_id) AS provider_id
    FROM invoice_requests
    GROUP BY number
), payment AS (
    SELECT order_id, count(*) AS times, min(status) AS status
    FROM payments
    GROUP BY order_id
), parked AS ( -- documents that wait for an operator
    SELECT message_text AS number FROM semel.dead_letters
    UNION
    SELECT message_text FROM semel.inbox_messages WHERE ready_at IS NULL -- parked, or behind a parked message
), state AS (
    SELECT d.id, d.note,
           effect.number IS NULL AS absent,
           parked.number IS NOT NULL AS parked,
           coalesce(request.provider_id = ANY (effect.provider_ids), false) AS known
    FROM document AS d
    LEFT JOIN effect USING (number)
    LEFT JOIN request USING (number)
    LEFT JOIN parked USING (number)
), wrong AS (
    SELECT id FROM state WHERE NOT parked AND CASE WHEN absent THEN note ELSE NOT known END
    UNION
    SELECT i.id
    FROM input AS i
    LEFT JOIN orders AS o ON o.id = i.id
    LEFT JOIN payment AS p ON p.order_id = i.id
    WHERE o.status IS DISTINCT FROM CASE WHEN i.fails THEN 'CANCELLED' ELSE 'CONFIRMED' END
       OR p.status IS DISTINCT FROM CASE WHEN i.fails THEN 'FAILED' ELSE 'PAID' END
)
SELECT (SELECT count(*) FROM input)                                                    AS orders,
       (SELECT count(*) FROM state WHERE NOT note AND NOT absent)                      AS invoices,
       (SELECT count(*) FROM state WHERE note AND NOT absent)                          AS notes,
       (SELECT count(*) FROM state WHERE NOT note AND absent AND NOT parked)           AS missing,
       (SELECT count(*) FROM wrong)                                                    AS lost,
       (SELECT coalesce(sum(times), 0) - count(*) FILTER (WHERE number IN (SELECT number FROM document)) FROM effect)::bigint
       + (SELECT coalesce(sum(times), 0) - count(*) FROM request)::bigint
       + (SELECT coalesce(sum(times), 0) - count(*) FROM payment)::bigint              AS doubled,
       (SELECT count(*) FROM semel.dead_letters WHERE state <> 'resolved')             AS dead,
       (SELECT count(*) FROM semel.calls WHERE attempts > 1)                           AS repeated
