// Package sqlstate names the error codes of PostgreSQL that Semel acts on.
package sqlstate

import (
	"errors"
	"io"
	"net"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// Codes that callers test individually.
const (
	ReadOnly           = "25006"
	NoPrepared         = "26000"
	NoSchema           = "3F000"
	Serialization      = "40001"
	Deadlock           = "40P01"
	Forbidden          = "42501"
	NoTable            = "42P01"
	DuplicatePrepared  = "42P05"
	DiskFull           = "53100"
	TooManyConnections = "53300"
	NotAccepting       = "55000" // At a login, the database accepts no connections. For a statement it has other meanings.
	LockTimeout        = "55P03"
	Cancelled          = "57014"
)

// Of returns the code of the server's error in err, or "".
func Of(err error) string {
	if pg, ok := errors.AsType[*pgconn.PgError](err); ok && len(pg.Code) == 5 {
		return pg.Code
	}
	return ""
}

// Is reports whether err has one of the codes. A code of two characters is a class.
func Is(err error, codes ...string) bool {
	code := Of(err)
	return slices.ContainsFunc(codes, func(prefix string) bool { return strings.HasPrefix(code, prefix) })
}

// IsCollision reports a serialization failure or a deadlock.
func IsCollision(err error) bool { return Is(err, Serialization, Deadlock) }

// IsTimeout reports a statement that the server or pgx has cancelled, usually because it took too long.
func IsTimeout(err error) bool {
	return Is(err, LockTimeout, Cancelled) || pgconn.Timeout(err)
}

// IsMisinstalled reports a missing table, schema or privilege.
func IsMisinstalled(err error) bool { return Is(err, Forbidden, NoTable, NoSchema) }

// IsRefusedContent reports a data exception or an exceeded program limit.
func IsRefusedContent(err error) bool { return Is(err, "22", "54") }

// IsRefusedRow reports a data exception, a violated constraint or an error raised by a trigger.
func IsRefusedRow(err error) bool { return Is(err, "22", "23", "P0") }

// IsOutage reports an error that can mean that the database is unavailable. It excludes one code of the
// class "insufficient resources": 53400 says that a statement has exceeded a configured limit, such as
// temp_file_limit, while the server works.
func IsOutage(err error) bool {
	const (
		connection, resources, system          = "08", "53", "58"
		adminShutdown, crashShutdown, starting = "57P01", "57P02", "57P03"
		configuredLimit                        = "53400"
	)
	cannotServe := Is(err, connection, resources, system, adminShutdown, crashShutdown, starting, ReadOnly) && !Is(err, configuredLimit)
	return IsFailedConnect(err) || cannotServe
}

// IsFailedConnect reports a failed attempt to connect to a server.
func IsFailedConnect(err error) bool {
	// A pool from pgxpool.New2 has a type of its own. It also uses that type for an invalid
	// connection string and for a failed password hook, which say nothing about the server.
	if failure, ok := errors.AsType[*pgconn.ConnectionError](err); ok {
		return failure.Phase != "input" && failure.Phase != "credentials"
	}
	return errors.As(err, new(*pgconn.ConnectError))
}

// IsUnanswered reports a broken connection or an expired deadline.
func IsUnanswered(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, pgconn.ErrConnClosed) || errors.As(err, new(net.Error))
}
