-- The handler's effects. There is no unique key on message, so duplicates stay
-- visible.
CREATE TABLE semel.effects (
    id      bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, -- per key, the order of the effects
    message text   NOT NULL,
    key     text   NOT NULL,
    n       bigint NOT NULL, -- the order in which the messages were sent
    at      timestamptz NOT NULL DEFAULT clock_timestamp()
);

-- The same effects, counted in another way.
CREATE TABLE semel.balances (
    key     text   PRIMARY KEY,
    balance bigint NOT NULL DEFAULT 0
);

-- Messages whose cause of failure has been fixed.
CREATE TABLE semel.mended (
    message text PRIMARY KEY
);
