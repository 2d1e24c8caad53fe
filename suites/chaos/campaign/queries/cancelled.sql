-- The invoice numbers of the cancelled orders.
SELECT number
FROM semel.cancelled
