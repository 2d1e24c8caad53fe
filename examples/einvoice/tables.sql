-- The services' tables. They have no unique constraint per invoice, payment or
-- message, so a duplicate effect is visible.

-- Owned by the ERP.
CREATE TABLE orders (
    id         text   NOT NULL PRIMARY KEY,
    customer   text   NOT NULL,
    tax_number text   NOT NULL,
    amount     bigint NOT NULL,
    card       text   NOT NULL,
    status     text   NOT NULL DEFAULT 'CONFIRMED' -- or CANCELLED
);

-- Owned by the payment service.
CREATE TABLE payments (
    order_id text NOT NULL,
    status   text NOT NULL -- PAID or FAILED
);

-- Owned by the adapter: the requested documents and their provider ids.
CREATE TABLE invoice_requests (
    order_id    text  NOT NULL,
    number      text  NOT NULL, -- document number assigned by the ERP
    payload     jsonb NOT NULL,
    status      text  NOT NULL DEFAULT 'PENDING', -- or SENT
    provider_id text
);

-- For the report only: changes in provider availability, per sender.
CREATE TABLE gates (
    seq      bigint      NOT NULL GENERATED ALWAYS AS IDENTITY,
    at       timestamptz NOT NULL DEFAULT clock_timestamp(),
    sender   text        NOT NULL,
    provider text        NOT NULL,
    paused   boolean     NOT NULL
);

-- For the count only: the effects in the providers' ledger files, a row each.
CREATE TABLE provider_effects (
    number text NOT NULL,
    id     text NOT NULL
);
