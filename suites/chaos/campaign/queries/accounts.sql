-- Aggregates with a row, which their writers lock.
CREATE TABLE semel.accounts (
    id      text   PRIMARY KEY,
    version bigint NOT NULL DEFAULT 0
);
