-- Results that operators have entered stay, but can no longer be replaced.

ALTER TABLE semel.calls
    DROP COLUMN entered_epoch;
