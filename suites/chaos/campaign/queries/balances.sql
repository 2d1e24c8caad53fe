-- The sum of the effects per key.
SELECT key, balance
FROM semel.balances
