package durable

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

// ErrCancelled is returned by [Commit] if the server has committed locally, and its wait
// for the standby was cancelled.
var ErrCancelled = errors.New("the wait for the synchronous standby was cancelled")

// waitRoutine is the server's function that warns of a cancelled wait. Only this name identifies the
// warning, because its text is translated, and its SQLSTATE is the general one.
const waitRoutine = "SyncRepWaitForLSN"

// Commit ends the open transaction of conn, and returns nil only if the commit has waited
// for the standby. It reads the answer itself, because the server reports a cancelled wait
// as a success with a warning, which pgx hides.
//
// A failed transaction is rolled back, with [pgx.ErrTxCommitRollback]. After [ErrCancelled]
// or a lost connection the commit is in doubt. pgx's tracers do not see this statement, and
// a [pgx.Tx] of conn does not learn that it has ended.
func Commit(ctx context.Context, conn *pgconn.PgConn) error {
	if conn.IsClosed() {
		return pgconn.ErrConnClosed
	}
	if conn.IsBusy() {
		return errors.New("the connection is busy")
	}

	// A session may have turned off the wait, or the warning. So both are turned on for this transaction.
	query := `SET LOCAL client_min_messages = warning; ` +
		`SELECT pg_catalog.set_config('synchronous_commit', 'on', true) ` +
		`WHERE pg_catalog.current_setting('synchronous_commit') IN ('off', 'local'); COMMIT`
	if conn.TxStatus() == 'E' { // a failed transaction would refuse the settings
		query = `COMMIT`
	}
	conn.Frontend().Send(&pgproto3.Query{String: query})
	if err := conn.Frontend().Flush(); err != nil {
		return abandon(ctx, conn, err)
	}
	var failure error
	for {
		msg, err := conn.ReceiveMessage(ctx)
		if err != nil {
			return abandon(ctx, conn, err)
		}
		switch msg := msg.(type) {
		case *pgproto3.NoticeResponse:
			if msg.Routine == waitRoutine {
				failure = ErrCancelled
			}
		case *pgproto3.ErrorResponse:
			failure = pgconn.ErrorResponseToPgError(msg)
		case *pgproto3.CommandComplete:
			if string(msg.CommandTag) == "ROLLBACK" {
				failure = pgx.ErrTxCommitRollback
			}
		case *pgproto3.ReadyForQuery:
			if msg.TxStatus != 'I' { // the session is not idle, so a statement before the COMMIT has failed
				return abandon(ctx, conn, failure)
			}
			return failure
		}
	}
}

// abandon closes a connection whose COMMIT has no answer.
//
// A backend that waits for the standby does not notice a closed socket, and would stay until it is cancelled.
// pgx sends that cancel request only when one of its own statements fails, and [Commit] has bypassed pgx.
// So abandon sends a ping through pgx, and makes it fail with an expired deadline.
func abandon(ctx context.Context, conn *pgconn.PgConn, cause error) error {
	if !conn.IsClosed() {
		ctx = context.WithoutCancel(ctx)
		_ = conn.Conn().SetDeadline(time.Now()) // Close follows in any case
		_ = conn.Ping(ctx)                      // meant to fail
		_ = conn.Close(ctx)                     // cause is the error to report
	}
	return unansweredError{cause}
}

// unansweredError is the error of a COMMIT without an answer. pgx may call a failed read of the socket safe
// to retry. This type hides that advice, because the COMMIT may have succeeded.
type unansweredError struct{ error }

func (e unansweredError) Unwrap() error { return e.error }

// SafeToRetry is read by [pgconn.SafeToRetry].
func (unansweredError) SafeToRetry() bool { return false }
