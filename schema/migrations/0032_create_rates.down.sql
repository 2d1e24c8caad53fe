DROP TABLE semel.rates;
