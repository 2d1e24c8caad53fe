-- The tables of the service.

CREATE TABLE merchants (
    id       text   NOT NULL PRIMARY KEY,
    name     text   NOT NULL,
    iban     text   NOT NULL,
    status   text   NOT NULL DEFAULT 'submitted',
    sequence bigint NOT NULL DEFAULT 1 -- change counter, used as the event version
);

-- No two merchants are paid to the same account.
CREATE TABLE payout_accounts (
    iban        text NOT NULL PRIMARY KEY,
    merchant_id text NOT NULL
);

-- The consumers' tables. They have no unique constraint per merchant or
-- message, so a duplicate effect is visible.

CREATE TABLE provisioned (
    merchant_id text NOT NULL,
    message     text NOT NULL
);

CREATE TABLE search_index (
    merchant_id text   NOT NULL,
    words       text   NOT NULL,
    version     bigint NOT NULL,
    message     text   NOT NULL
);

-- The configuration API's tables. In production they belong to another system.

CREATE TABLE configurations (
    id          bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    merchant_id text   NOT NULL
);

CREATE TABLE idempotency_keys (
    key   text NOT NULL PRIMARY KEY,
    calls int  NOT NULL
);

-- For the count only: one row per record of the topic, including copies.
CREATE TABLE topic_records (
    message     text NOT NULL,
    merchant_id text NOT NULL
);
