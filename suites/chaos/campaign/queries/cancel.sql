-- Cancels the order with the invoice number $1.
INSERT INTO semel.cancelled (number)
VALUES ($1)
