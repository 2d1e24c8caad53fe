-- The hub's tables. They have no unique constraint per message or event, so a
-- duplicate effect is visible.

CREATE TABLE partners (
    as2_name text NOT NULL PRIMARY KEY
);

CREATE TABLE interchanges (
    id          text        NOT NULL, -- partner and Message-ID
    partner     text        NOT NULL,
    message_id  text        NOT NULL,
    unb_ref     text        NOT NULL,
    sender      text        NOT NULL,
    recipient   text        NOT NULL,
    raw         text        NOT NULL, -- claim check: the URL of the original bytes
    received_at timestamptz NOT NULL,
    mdn         bytea       NOT NULL  -- returned unchanged for every resend
);

CREATE INDEX interchanges_id_idx ON interchanges (id);

-- The consumers' effects.

CREATE TABLE documents (
    interchange text NOT NULL,
    event       text NOT NULL,
    document    json NOT NULL
);

CREATE TABLE archived (
    interchange  text        NOT NULL,
    event        text        NOT NULL,
    object       text        NOT NULL,
    sha256       text        NOT NULL,
    retain_until timestamptz NOT NULL
);

-- For the count only: the positive MDNs as the partners received them.
CREATE TABLE partner_mdns (
    id  text  NOT NULL,
    mdn bytea NOT NULL
);
