package doctor

import (
	"reflect"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

const connectionCheck = "connection string"

// longestTimeout is the longest wait for one host or one ping that still lets work resume soon.
const longestTimeout = 5 * time.Second

// ExpectsFailover reports whether a connection string has several hosts or target_session_attrs.
func ExpectsFailover(config *pgxpool.Config) bool {
	c := config.ConnConfig
	isOtherHost := func(f *pgconn.FallbackConfig) bool { return f.Host != c.Host || f.Port != c.Port } // sslmode adds fallbacks too
	return c.ValidateConnect != nil || slices.ContainsFunc(c.Fallbacks, isOtherHost)
}

// Connection reports the parameters that a connection string lacks for a failover. It has no
// findings for a string that expects none. No finding quotes the string.
func Connection(config *pgxpool.Config) []Finding {
	if !ExpectsFailover(config) {
		return nil
	}
	var findings []Finding
	warn := func(found, why, parameter string) {
		findings = append(findings, Finding{
			Check: connectionCheck, Level: Warning, Found: found, Why: why,
			Do: "put " + parameter + " into the connection string of every consumer and relay",
		})
	}
	if !requiresWritable(config.ConnConfig.ValidateConnect) {
		warn("target_session_attrs is not read-write",
			"a connection can lead to a standby or a read-only former primary, where no work is possible", "target_session_attrs=read-write")
	}
	if fault := timeoutFault(config.ConnConfig.ConnectTimeout); fault != "" {
		warn("connect_timeout is "+fault,
			"each new connection waits that long for an unresponsive host, by default 2 minutes, before it tries the next", "connect_timeout=2")
	}
	if fault := timeoutFault(config.PingTimeout); fault != "" {
		warn("pool_ping_timeout is "+fault,
			"each idle connection to an unresponsive host can block a statement until that statement times out", "pool_ping_timeout=2s")
	}
	if len(findings) == 0 {
		return []Finding{{Check: connectionCheck, Level: OK, Found: "it finds the current primary, even if a host is unresponsive"}}
	}
	return findings
}

// requiresWritable reports whether the connection string has target_session_attrs=read-write. It compares
// functions, because pgx keeps no other trace of that parameter.
func requiresWritable(validate pgconn.ValidateConnectFunc) bool {
	return reflect.ValueOf(validate).Pointer() == reflect.ValueOf(pgconn.ValidateConnectTargetSessionAttrsReadWrite).Pointer()
}

// timeoutFault describes a missing or long timeout, and returns "" for a good one.
func timeoutFault(timeout time.Duration) string {
	switch {
	case timeout <= 0:
		return "not set"
	case timeout > longestTimeout:
		return timeout.String()
	}
	return ""
}
