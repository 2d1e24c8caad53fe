package embedded

import (
	"os"
	"testing"
)

// URL returns DATABASE_URL if it is set. Otherwise it starts a server and returns
// its connection string. It is safe for concurrent use.
//
// Each call starts a new server, so share the result among subtests. The server
// listens only on a private Unix socket. It stops and deletes its data when the
// test ends, even if the test process is killed.
func URL(t testing.TB) string {
	t.Helper()
	if url := os.Getenv("DATABASE_URL"); url != "" {
		return url
	}
	bin, err := binaries(t.Context())
	if err != nil {
		t.Fatalf("embedded: get PostgreSQL (or set DATABASE_URL, SEMEL_PG_BIN or SEMEL_PG_MIRROR): %s", err)
	}
	url, stop, err := start(bin)
	if err != nil {
		t.Fatalf("embedded: start PostgreSQL from %s (or set DATABASE_URL): %s", bin, err)
	}
	t.Cleanup(stop)
	return url
}
