-- Indexes some of the letters that are older than the index. False: another transaction is writing the index.
-- Locks: an advisory one, which no writer waits for.
SELECT semel.index_dead_letters(10000, 2000)
