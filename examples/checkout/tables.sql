CREATE TABLE orders (
    id    text PRIMARY KEY,
    cents bigint NOT NULL,
    state text NOT NULL DEFAULT 'unpaid'
);
