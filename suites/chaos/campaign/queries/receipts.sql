-- The receipts that handlers recorded.
SELECT message, number, invoice
FROM semel.receipts
