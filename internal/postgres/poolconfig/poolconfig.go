// Package poolconfig opens further connections with the settings of a user's pool.
//
// pgx has two kinds of pools. One from [pgxpool.New2] shows only its connection string and its
// options: the parsed settings are empty, and [pgxpool.NewWithConfig] panics for them. This
// package hides that difference. Each function takes the copy that [pgxpool.Pool.Config] returns.
package poolconfig

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

var errSkipped = errors.New("the address is skipped")

// IsParsed reports whether config.ConnConfig has the settings of the connections.
func IsParsed(config *pgxpool.Config) bool { return config.New2Options == nil }

// Open returns a pool of up to size connections, which connects on first use. Even one connection
// needs a pool, because only a pool runs the user's hooks, which may fetch a password or set a role.
func Open(ctx context.Context, config *pgxpool.Config, size int32) (*pgxpool.Pool, error) {
	if IsParsed(config) {
		config.MaxConns, config.MinConns, config.MinIdleConns = size, 0, 0
		return pgxpool.NewWithConfig(ctx, config)
	}
	options := *config.New2Options
	options.MaxConns, options.MinConns, options.MinIdleConns = size, new(int32), new(int32)
	return pgxpool.New2(ctx, config.ConnString(), options)
}

// Failover returns the two settings that matter in a failover: connect_timeout, and whether
// target_session_attrs or a ValidateConnect hook chooses the server. Both results are zero if the
// connection string cannot be parsed.
func Failover(config *pgxpool.Config) (connectTimeout time.Duration, choosesServer bool) {
	if IsParsed(config) {
		return config.ConnConfig.ConnectTimeout, config.ConnConfig.ValidateConnect != nil
	}
	text, options := config.ConnString(), config.New2Options.Connection
	if !strings.HasPrefix(text, "postgres") {
		// The text has the form key=value. The parser below does not count the entries of hostaddr as hosts. So
		// it would refuse "hostaddr=a,b port=1,2" for having more ports than hosts. An appended port replaces
		// that list, and neither result depends on the port.
		text += " port=5432"
	}
	parsed, err := pgconn.ParseConfigWithOptions(text, pgconn.ParseConfigOptions{GetSSLPassword: options.GetSSLPassword})
	if err != nil {
		return 0, false
	}
	return parsed.ConnectTimeout, parsed.ValidateConnect != nil || options.ValidateConnect != nil
}

// Pin changes config so that it connects only to one TCP address, whether that server is a primary or
// not. Use the changed config for only one attempt to connect, because a second attempt may always fail.
// A pool from New2 still checks target_session_attrs: see [FailedAfterLogin].
func Pin(config *pgxpool.Config, address string) {
	lookup := func(context.Context, string) ([]string, error) { return []string{address}, nil }
	if IsParsed(config) {
		conn := config.ConnConfig
		conn.LookupFunc, conn.ValidateConnect, conn.Fallbacks = lookup, nil, nil
		return
	}
	options := &config.New2Options.Connection
	options.LookupFunc, options.ValidateConnect = lookup, nil

	// A pool from New2 tries all its hosts, and does not call the lookup for a numeric one. So the dialer
	// connects to address at its first call, and fails at all others.
	dial := dialerOf(config)
	var dialed atomic.Bool
	options.DialFunc = func(ctx context.Context, _, _ string) (net.Conn, error) {
		if dialed.Swap(true) {
			return nil, errSkipped
		}
		return dial(ctx, "tcp", address)
	}
}

// FailedAfterLogin reports whether a pinned pool has failed only in the check of target_session_attrs.
func FailedAfterLogin(err error) bool {
	failure, ok := errors.AsType[*pgconn.ConnectionError](err)
	return ok && failure.Phase == "target"
}

// Skip changes config so that it never connects to the address skipped.
func Skip(config *pgxpool.Config, skipped string) {
	dial := dialerOf(config)
	skipping := func(ctx context.Context, network, address string) (net.Conn, error) {
		if address == skipped {
			return nil, errSkipped
		}
		return dial(ctx, network, address)
	}
	if IsParsed(config) {
		config.ConnConfig.DialFunc = skipping
	} else {
		config.New2Options.Connection.DialFunc = skipping
	}
}

func dialerOf(config *pgxpool.Config) pgconn.DialFunc {
	if IsParsed(config) {
		return config.ConnConfig.DialFunc
	}
	if dial := config.New2Options.Connection.DialFunc; dial != nil {
		return dial
	}
	return new(net.Dialer).DialContext
}
