package pgtest

import (
	"bytes"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/services"
)

// PgBouncer starts a PgBouncer in transaction mode in front of the schema and
// returns the connection string through it. In every version it loses prepared
// statements. Where it is not installed the test is skipped, or fails (see
// [services.NotInstalled]). It ends with its test.
func (db *DB) PgBouncer(tb testing.TB) string {
	tb.Helper()
	return db.pgBouncer(tb, "transaction", 0)
}

// PreparingPgBouncer is [DB.PgBouncer] with max_prepared_statements = 200, the
// default since PgBouncer 1.24: it keeps prepared statements. If the installed
// version is older than 1.21, the test is skipped.
func (db *DB) PreparingPgBouncer(tb testing.TB) string {
	tb.Helper()
	return db.pgBouncer(tb, "transaction", 200)
}

// SessionPgBouncer is [DB.PgBouncer] in session mode: a connection keeps its
// session.
func (db *DB) SessionPgBouncer(tb testing.TB) string {
	tb.Helper()
	return db.pgBouncer(tb, "session", 0)
}

// QueryModes returns pgx's query modes, as values of default_query_exec_mode.
func QueryModes() []string {
	return []string{"cache_statement", "cache_describe", "describe_exec", "exec", "simple_protocol"}
}

// PgBouncerFor starts a PgBouncer that supports one of the [QueryModes].
func (db *DB) PgBouncerFor(tb testing.TB, mode string) string {
	tb.Helper()
	switch mode {
	case "cache_statement":
		return db.PreparingPgBouncer(tb)
	case "describe_exec": // its two round trips need the same session, also outside of a transaction
		return db.SessionPgBouncer(tb)
	}
	return db.PgBouncer(tb)
}

func (db *DB) pgBouncer(tb testing.TB, mode string, maxPrepared int) string {
	tb.Helper()
	bin := findPgBouncer(tb)
	server, err := pgx.ParseConfig(db.URL)
	require.NoError(tb, err)
	port, release, err := pgserver.ReservePort()
	require.NoError(tb, err)
	tb.Cleanup(release)
	dir, err := os.MkdirTemp("", "semel-pgbouncer-")
	require.NoError(tb, err)
	tb.Cleanup(func() { _ = os.RemoveAll(dir) })

	// PgBouncer rejects a search_path from clients, so it sets one on each
	// server connection.
	ini := fmt.Sprintf(`[databases]
semel = host=%s port=%d dbname=%s connect_query='SET search_path TO %s'
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = %d
unix_socket_dir =
; With SCRAM, its one thread would derive a key for each client.
auth_type = plain
auth_file = %s
pool_mode = %s
default_pool_size = 20
max_client_conn = 200
`, server.Host, server.Port, server.Database, db.Schema, port, filepath.Join(dir, "users"), mode)
	if canKeepPrepared(tb, bin) {
		ini += fmt.Sprintf("max_prepared_statements = %d\n", maxPrepared)
	} else if maxPrepared > 0 {
		tb.Skipf("%s is older than 1.21 and cannot keep prepared statements: put a newer one first in PATH", bin)
	}
	users := fmt.Sprintf("\"%s\" \"%s\"\n", escapeQuotes(server.User), escapeQuotes(server.Password))
	args := []string{filepath.Join(dir, "ini")}
	require.NoError(tb, os.WriteFile(filepath.Join(dir, "ini"), []byte(ini), 0o600))
	require.NoError(tb, os.WriteFile(filepath.Join(dir, "users"), []byte(users), 0o600))
	if os.Geteuid() == 0 { // PgBouncer refuses to run as root
		const unprivilegedID = 65534
		for _, path := range []string{dir, filepath.Join(dir, "ini"), filepath.Join(dir, "users")} {
			require.NoError(tb, os.Chown(path, unprivilegedID, unprivilegedID))
		}
		account, err := user.LookupId(strconv.Itoa(unprivilegedID))
		require.NoError(tb, err)
		args = append([]string{"-u", account.Username}, args...)
	}

	var out bytes.Buffer
	cmd := exec.Command(bin, args...)
	cmd.Stdout, cmd.Stderr = &out, &out
	require.NoError(tb, cmd.Start())
	exited := make(chan struct{})
	go func() {
		_ = cmd.Wait()
		close(exited)
	}()
	tb.Cleanup(func() {
		_ = cmd.Process.Kill() // since 1.23, SIGTERM waits for all clients
		<-exited
	})
	addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
	for began := time.Now(); !isListening(addr); {
		select {
		case <-exited:
			tb.Fatalf("start PgBouncer: process exited:\n%s", out.String())
		case <-time.After(10 * time.Millisecond):
		}
		require.Less(tb, time.Since(began), timeout, "PgBouncer does not listen")
	}
	return (&url.URL{
		Scheme: "postgres", User: url.UserPassword(server.User, server.Password), Host: addr, Path: "/semel", RawQuery: "sslmode=disable",
	}).String()
}

// findPgBouncer also searches /usr/sbin, which is often only in root's PATH.
func findPgBouncer(tb testing.TB) string {
	tb.Helper()
	for _, name := range []string{"pgbouncer", "/usr/sbin/pgbouncer"} {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	services.NotInstalled(tb, "pgbouncer is not installed: install it, on Debian with 'scripts/pgbouncer.sh'")
	return ""
}

// canKeepPrepared reports whether the PgBouncer at bin has the setting
// max_prepared_statements. Older versions refuse to start with it.
func canKeepPrepared(tb testing.TB, bin string) bool {
	tb.Helper()
	out, err := exec.Command(bin, "--version").Output()
	require.NoError(tb, err)
	var major, minor int
	_, err = fmt.Sscanf(string(out), "PgBouncer %d.%d", &major, &minor)
	require.NoError(tb, err, "read the version of PgBouncer from %q", out)
	return major > 1 || minor >= 21
}

func isListening(addr string) bool {
	conn, err := net.DialTimeout("tcp", addr, time.Second)
	if err != nil {
		return false
	}
	_ = conn.Close()
	return true
}

// escapeQuotes escapes a quoted field of PgBouncer's auth file.
func escapeQuotes(text string) string { return strings.ReplaceAll(text, `"`, `""`) }
