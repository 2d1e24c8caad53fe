-- Begins a write of activity. It waits only briefly for locks, and a frozen process loses
-- its own. The commit does not wait for the disk: a crash may lose the last counts.
BEGIN ISOLATION LEVEL READ COMMITTED;
SET LOCAL lock_timeout = '1s';
SET LOCAL statement_timeout = '5s';
SET LOCAL idle_in_transaction_session_timeout = '5s';
SET LOCAL synchronous_commit = off;
SET LOCAL jit = off
