package embedded

import (
	"context"
	"fmt"
	"io"
	"os"
	"testing"
)

// URL returns DATABASE_URL if it is set. Otherwise it starts a server and returns
// its connection string. It is safe for concurrent use.
//
// It runs the pinned build and ignores an installed PostgreSQL, so that a test
// meets the same version on every machine.
//
// Each call starts a new server, so share the result among subtests. The server
// stops and deletes its data when the test ends, even if the test process is killed.
func URL(t testing.TB) string {
	t.Helper()
	if url := os.Getenv("DATABASE_URL"); url != "" {
		return url
	}
	url, stop, err := startFrom(t.Context(), nil, io.Discard)
	if err != nil {
		t.Fatalf("embedded: %s", err)
	}
	t.Cleanup(stop)
	return url
}

// Start starts a server, and returns the connection string of its superuser. It
// ignores DATABASE_URL. It is safe for concurrent use.
//
// It runs an installed PostgreSQL of version 14 or later, or else the pinned build.
// It writes one line to progress before a download, and one when the server is
// ready. A nil progress discards them.
//
// ctx limits only the server's startup. The server runs until stop is called or this process ends,
// even by SIGKILL, and then deletes its data. stop waits for that.
func Start(ctx context.Context, progress io.Writer) (url string, stop func(), err error) {
	if progress == nil {
		progress = io.Discard
	}
	return startFrom(ctx, installedFolders(), progress)
}

// startFrom chooses the PostgreSQL programs and starts a server. installed lists the folders to try before
// a download.
func startFrom(ctx context.Context, installed []string, progress io.Writer) (url string, stop func(), err error) {
	p, err := choosePrograms(ctx, installed, progress)
	if err != nil {
		return "", nil, fmt.Errorf("get PostgreSQL (or set DATABASE_URL, SEMEL_PG_BIN or SEMEL_PG_MIRROR): %w", err)
	}
	url, stop, err = start(ctx, p.folder)
	if err != nil {
		return "", nil, fmt.Errorf("start PostgreSQL from %s (or set DATABASE_URL): %w", p.folder, err)
	}
	fmt.Fprintf(progress, "PostgreSQL %s from %s, started for this run\n", p.version, p.folder)
	return url, stop, nil
}
