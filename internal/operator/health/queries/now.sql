-- The clock by which all ages are judged. Locks: nothing.
SELECT timestamptz_send(now())
