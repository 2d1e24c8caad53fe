package inboxtest

import (
	"errors"
	"fmt"
	"strings"
)

// These errors are the mistakes that [Check] reports. Each is one sentence with its remedy.
var (
	errWritesOutside = errors.New("the handler writes outside its transaction, so a rollback leaves the write behind: run every write on tx")
	errCallsInside   = errors.New("the handler calls a service in its transaction, so retries repeat the call: use the outbox, or handler.Prepared with calls.Step")
	errCallsAgain    = errors.New("a retry calls the service again: make the call through a calls.Ledger")
	errKeepsState    = errors.New("the handler keeps state in memory between attempts: use a table, or update memory in Cause.AfterCommit and test with CheckNew")
	errNeedsOrder    = errors.New("the handler depends on the order across keys: give these messages one key, make the effect independent of their order, or set Config.Serial")
	errLosesUpdate   = errors.New("the handler loses an update between its read and its write: use SELECT FOR UPDATE, a single UPDATE or a unique constraint, or set Config.Serial")
	errIgnoresError  = errors.New("the handler ignores a failed statement: return its error, or guard it with a savepoint (tx.Begin)")
	errInterrupted   = errors.New("an interrupted attempt changes the effect: return database errors without handler.Permanent, and keep no state in memory")
	errWrongInBatch  = errors.New("the handler has another effect in a batch: apply each message, also if several concern one row, and leave no temporary table or setting behind; or keep MaxBatch at 1")
	errVolatile      = errors.New("times or UUIDs differ between attempts: omit them from the Effect query, or take them from the message")
	errNoEffect      = errors.New("the messages have no visible effect: query the handler's tables in Effect")
)

// withStatement adds the beginning of the offending statement to mistake, on one line.
func withStatement(mistake error, sql string) error {
	return fmt.Errorf("%w\n  statement: %.200s", mistake, strings.Join(strings.Fields(sql), " "))
}
