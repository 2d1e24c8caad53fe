package sqlstate_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

func pgError(code string) error {
	return fmt.Errorf("update balance: %w", &pgconn.PgError{Code: code, Severity: "ERROR"})
}

func TestIsOutage(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name string
		err  error
		want bool
	}{
		{name: "ConnectionClass", err: pgError("08006"), want: true},
		{name: "TooManyConnections", err: pgError("53300"), want: true},
		{name: "DiskFull", err: pgError("53100"), want: true},
		{name: "ConfiguredLimit", err: pgError("53400"), want: false},
		{name: "AdminShutdown", err: pgError("57P01"), want: true},
		{name: "CrashShutdown", err: pgError("57P02"), want: true},
		{name: "CannotConnectNow", err: pgError("57P03"), want: true},
		{name: "DatabaseDropped", err: pgError("57P04"), want: false},
		{name: "QueryCanceled", err: pgError("57014"), want: false},
		{name: "IdleInTransactionTimeout", err: pgError("25P03"), want: false},
		{name: "SystemError", err: pgError("58030"), want: true},
		{name: "ReadOnlyTransaction", err: pgError("25006"), want: true},
		{name: "UniqueViolation", err: pgError("23505"), want: false},
		{name: "Serialization", err: pgError("40001"), want: false},
		{name: "Connect", err: fmt.Errorf("acquire: %w", &pgconn.ConnectError{}), want: true},
		{name: "HandlersOwnNetworkError", err: errors.New("dial tcp: connection refused"), want: false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			require.Equal(t, tt.want, sqlstate.IsOutage(tt.err))
		})
	}
}

func TestIsUnanswered(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name string
		err  error
		want bool
	}{
		{name: "Broken", err: io.ErrUnexpectedEOF, want: true},
		{name: "Ended", err: io.EOF, want: true},
		{name: "Reset", err: &net.OpError{Op: "read", Err: syscall.ECONNRESET}, want: true},
		{name: "Closed", err: pgconn.ErrConnClosed, want: true},
		{name: "TooLate", err: context.DeadlineExceeded, want: true},
		{name: "Canceled", err: context.Canceled, want: false},
		{name: "Answered", err: pgError("42P01"), want: false},
		{name: "OwnError", err: errors.New("wrong encoding"), want: false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			require.Equal(t, tt.want, sqlstate.IsUnanswered(fmt.Errorf("register consumer: %w", tt.err)))
		})
	}
}

func TestIsRefusedContent(t *testing.T) {
	t.Parallel()

	require.True(t, sqlstate.IsRefusedContent(pgError("22021")), "data exception")
	require.True(t, sqlstate.IsRefusedContent(fmt.Errorf("claim message: %w", pgError("54000"))), "program limit")
	require.False(t, sqlstate.IsRefusedContent(pgError("23505")))
	require.False(t, sqlstate.IsRefusedContent(errors.New("unexpected EOF")))
}
