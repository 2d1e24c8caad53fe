-- The invoice of each message. There is no unique key on message, so duplicates
-- stay visible. The invoice is empty if the call was left out.
CREATE TABLE semel.receipts (
    id      bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    message text NOT NULL,
    number  text NOT NULL,
    invoice text NOT NULL
);

-- The invoice numbers of the cancelled orders.
CREATE TABLE semel.cancelled (number text PRIMARY KEY);
