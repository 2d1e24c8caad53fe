package main_test

import (
	"bufio"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgtest"
)

func TestConsole(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	cmd := program(t.Context(), db.URL, "console", "-schema", db.Schema, "-listen", "localhost:0", "-by", "ann", "-read-only")
	stdout, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	line, err := bufio.NewReader(stdout).ReadString('\n')
	require.NoError(t, err)
	address := strings.Fields(line)[1]
	require.True(t, strings.HasPrefix(address, "http://127.0.0.1:"), line)
	send := func(method, path, host string) (int, string) {
		req, err := http.NewRequestWithContext(t.Context(), method, address+path, nil)
		require.NoError(t, err)
		req.Host, req.Close = host, true
		resp, err := http.DefaultClient.Do(req)
		require.NoError(t, err)
		body, err := io.ReadAll(resp.Body)
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		return resp.StatusCode, string(body)
	}

	for host, want := range map[string]int{"": 200, "localhost:9000": 200, "[::1]": 200, "other.example": 421, "127.0.0.1.example:80": 421} {
		status, body := send(http.MethodGet, "", host)
		require.Equal(t, want, status, host)
		require.Equal(t, want == http.StatusOK, strings.Contains(body, "<bdi>ann</bdi>"), host)
	}
	for _, action := range []string{"decide-letter", "decide-call", "decide-event", "payload", "error-body", "edit"} {
		_, body := send(http.MethodPost, action, "")
		require.Contains(t, body, "You do not have permission to do this")
	}

	require.NoError(t, cmd.Process.Signal(os.Interrupt))
	require.NoError(t, cmd.Wait())
}

func TestConsole_OnlyLoopback(t *testing.T) {
	t.Parallel()

	for _, address := range []string{":0", "0.0.0.0:0", "[::]:0", "127.0.0.1"} {
		r := semel(t, "", "console", "-by", "ann", "-listen", address)
		require.Equal(t, 2, r.code)
		require.Contains(t, r.stderr, "not a loopback address")
	}
}
