-- The tables of the ledger. Amounts are in cents.

CREATE TABLE accounts (
    id       text   NOT NULL PRIMARY KEY,
    opening  bigint NOT NULL, -- balance before the first entry
    balance  bigint NOT NULL,
    sequence bigint NOT NULL DEFAULT 0 -- entry counter, used as the event version
) WITH (fillfactor = 50);

-- An amount that leaves one account and arrives in another, for an order.
CREATE TABLE postings (
    id       uuid   NOT NULL PRIMARY KEY,
    order_id text   NOT NULL,
    amount   bigint NOT NULL
);

-- The two legs of each posting, with the resulting balance. There is no unique
-- constraint, so a duplicate entry is visible.
CREATE TABLE entries (
    posting  uuid   NOT NULL,
    account  text   NOT NULL,
    sequence bigint NOT NULL,
    amount   bigint NOT NULL,
    balance  bigint NOT NULL
);

CREATE TABLE orders (
    id       text   NOT NULL PRIMARY KEY,
    status   text   NOT NULL,
    sequence bigint NOT NULL -- change counter, used as the event version
) WITH (fillfactor = 80);

-- Buyers start with funds. Sellers have one account for unsettled payments and
-- one for settled ones.
INSERT INTO accounts (id, opening, balance)
SELECT 'buyer-' || n, 100000000, 100000000
FROM generate_series(1, 10000) AS n;

INSERT INTO accounts (id, opening, balance)
SELECT 'seller-' || n || kind, 0, 0
FROM generate_series(1, 2000) AS n, unnest(ARRAY['/pending', '/available']) AS kind;

-- For the count only: one row per record of the topic, including copies.
CREATE TABLE topic_records (
    kind      text   NOT NULL,
    aggregate text   NOT NULL,
    version   bigint NOT NULL,
    message   text   NOT NULL,
    place     bigint NOT NULL -- offset; all records of an aggregate share a partition
);
