package embedded_test

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/inbox/inboxtest/embedded"
)

func TestURL_PrefersDatabaseURL(t *testing.T) {
	t.Setenv("SEMEL_PG_BIN", t.TempDir())
	t.Setenv("DATABASE_URL", "dbname=given")

	require.Equal(t, "dbname=given", embedded.URL(t))
}

// The test uses installed binaries, so that it needs no network.
func TestURL_ServerEndsWithTheTest(t *testing.T) {
	t.Setenv("DATABASE_URL", "")
	t.Setenv("SEMEL_PG_BIN", installedPrograms(t))

	var conn *pgx.Conn
	var data string
	require.True(t, t.Run("Running", func(t *testing.T) {
		var err error
		conn, err = pgx.Connect(context.Background(), embedded.URL(t))
		require.NoError(t, err)
		var addresses string
		require.NoError(t, conn.QueryRow(t.Context(), `SELECT current_setting('listen_addresses'), current_setting('data_directory')`).Scan(&addresses, &data))
		require.Equal(t, "127.0.0.1", addresses)

		stranger := conn.Config()
		stranger.Password = "guessed"
		_, err = pgx.ConnectConfig(t.Context(), stranger)
		require.ErrorContains(t, err, "password authentication failed")
	}))

	require.Error(t, conn.Ping(t.Context()))
	require.NoDirExists(t, filepath.Dir(data))
}

// A test may open the server with any driver and migration tool. lib/pq refuses a password with fewer than
// 1,000 iterations, and Semel's migrations refuse a role that has the name of their schema.
func TestURL_SuitsUsualTools(t *testing.T) {
	t.Setenv("DATABASE_URL", "")
	t.Setenv("SEMEL_PG_BIN", installedPrograms(t))
	conn, err := pgx.Connect(t.Context(), embedded.URL(t))
	require.NoError(t, err)

	var role string
	var iterations int
	require.NoError(t, conn.QueryRow(t.Context(),
		`SELECT rolname, substring(rolpassword FROM '\$(\d+):')::int FROM pg_authid WHERE rolname = current_user`).Scan(&role, &iterations))

	require.GreaterOrEqual(t, iterations, 1000)
	require.NotEqual(t, "semel", role)
}

func TestStart_UnknownVersion(t *testing.T) {
	t.Setenv("SEMEL_PG_BIN", "")
	t.Setenv("SEMEL_PG_VERSION", "1")

	_, _, err := embedded.Start(t.Context(), nil)

	require.ErrorContains(t, err, `SEMEL_PG_VERSION is "1": use 17 or 18`)
}

func TestStart_ServerEndsWithAKilledProcess(t *testing.T) {
	t.Setenv("SEMEL_PG_BIN", installedPrograms(t))
	serve := filepath.Join(t.TempDir(), "serve")
	out, err := exec.Command("go", "build", "-o", serve, "./internal/serve").CombinedOutput()
	require.NoError(t, err, "%s", out)
	cmd := exec.CommandContext(t.Context(), serve)
	_, inErr := cmd.StdinPipe()
	stdout, outErr := cmd.StdoutPipe()
	require.NoError(t, errors.Join(inErr, outErr, cmd.Start()))
	line, err := bufio.NewReader(stdout).ReadString('\n')
	require.NoError(t, err)
	conn, err := pgx.Connect(t.Context(), strings.TrimPrefix(strings.TrimSpace(line), "SEMEL_TEST_DATABASE_URL="))
	require.NoError(t, err)
	var data string
	require.NoError(t, conn.QueryRow(t.Context(), `SHOW data_directory`).Scan(&data))

	require.NoError(t, cmd.Process.Kill())
	require.Error(t, cmd.Wait())

	require.Eventually(t, func() bool {
		_, err := os.Stat(filepath.Dir(data))
		return errors.Is(err, os.ErrNotExist)
	}, time.Minute, 10*time.Millisecond)
	require.Error(t, conn.Ping(t.Context()))
}

// installedPrograms returns the folder of initdb. Without one, it skips or fails the test.
// It follows the library's test kits, which this module cannot import.
func installedPrograms(t *testing.T) string {
	t.Helper()
	if named := cmp.Or(os.Getenv("SEMEL_PG_BIN"), os.Getenv("SEMEL_TEST_POSTGRES_BIN")); named != "" {
		return named
	}
	if initdb, err := exec.LookPath("initdb"); err == nil {
		initdb, err = filepath.EvalSymlinks(initdb)
		require.NoError(t, err)
		return filepath.Dir(initdb)
	}
	if debian, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb"); len(debian) > 0 {
		return filepath.Dir(debian[0])
	}

	const missing = "initdb is not installed: put it in PATH, or name its folder in SEMEL_TEST_POSTGRES_BIN"
	inCI := cmp.Or(os.Getenv("CI"), "false") != "false"
	startsServices := os.Getenv("SEMEL_SERVICES") == "required" && os.Getenv("SEMEL_SERVICES_GIVEN") != "1"
	if inCI || startsServices {
		t.Fatal("services are required, but " + missing)
	}
	t.Skip(missing)
	return ""
}
