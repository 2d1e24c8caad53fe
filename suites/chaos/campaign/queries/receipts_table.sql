-- The invoice of each message. There is no unique key on message, so duplicates
-- stay visible.
CREATE TABLE semel.receipts (
    id      bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    message text NOT NULL,
    number  text NOT NULL,
    invoice text NOT NULL
);
