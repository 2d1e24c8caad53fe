-- The calls keep their states and results.

ALTER TABLE semel.calls
    DROP COLUMN done_by_operator;
