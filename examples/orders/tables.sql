-- The services' tables. They have no unique constraint per order or message, so
-- a duplicate effect is visible.

-- Owned by the intake.
CREATE TABLE partners (
    id   text NOT NULL PRIMARY KEY,
    name text NOT NULL
);
INSERT INTO partners (id, name)
VALUES ('4012345000009', 'Fahrradhandel Pedal'),
       ('4098765000008', 'Müller & Söhne'),
       ('5400110000009', 'Widget Imports'),
       ('7300010000003', 'Cykel AB');

CREATE TABLE interchanges (
    id       text    NOT NULL, -- message id: sender, recipient and control reference
    partner  text    NOT NULL,
    orders   integer NOT NULL,
    warnings text[]  NOT NULL  -- problems that a strict parser would refuse
);

CREATE TABLE orders (
    id             text    NOT NULL,
    partner        text    NOT NULL,
    number         text    NOT NULL, -- assigned by the partner
    currency       text    NOT NULL,
    total          numeric NOT NULL,
    status         text    NOT NULL DEFAULT 'RECEIVED',
    raw            text    NOT NULL,
    interchange_id text    NOT NULL
);
CREATE INDEX orders_id_idx ON orders (id);

-- One table per consumer. In production they would be in separate databases.
CREATE TABLE erp_orders (
    event    text    NOT NULL,
    order_id text    NOT NULL,
    total    numeric NOT NULL
);
CREATE TABLE pick_lists (
    event    text    NOT NULL,
    order_id text    NOT NULL,
    lines    integer NOT NULL
);
CREATE TABLE notifications (
    event    text NOT NULL,
    order_id text NOT NULL,
    text     text NOT NULL
);
