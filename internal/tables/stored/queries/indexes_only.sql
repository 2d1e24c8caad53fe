-- Keeps the later statements of this transaction on their indexes: see sendWithIndexes in indexes.go.
-- JIT is off, because a scan that the planner cannot avoid now looks costly enough to compile.
-- Locks: nothing.
SELECT
    set_config('jit', 'off', true),
    set_config('enable_seqscan', 'off', true),
    set_config('enable_bitmapscan', 'off', true)
