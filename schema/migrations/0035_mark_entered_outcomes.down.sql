-- Outcomes that operators have entered stay, but can no longer be corrected.

ALTER TABLE semel.calls
    DROP COLUMN done_by_operator;
