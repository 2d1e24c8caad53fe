package embedded

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestChoosePrograms(t *testing.T) {
	mirror := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(mirror.Close)
	t.Setenv("SEMEL_PG_MIRROR", mirror.URL)
	t.Setenv("SEMEL_PG_CACHE", t.TempDir())
	t.Setenv("SEMEL_PG_BIN", "")
	t.Setenv("SEMEL_PG_VERSION", "")
	clientOnly, old, usable := fakeInstallation(t, ""), fakeInstallation(t, "13.9"), fakeInstallation(t, "18beta1 (Homebrew)")

	p, err := choosePrograms(t.Context(), []string{clientOnly, old, usable}, io.Discard)
	require.NoError(t, err)
	require.Equal(t, programs{folder: usable, version: "18beta1", major: 18}, p)

	_, err = choosePrograms(t.Context(), []string{clientOnly, old}, io.Discard)
	require.ErrorContains(t, err, "download version 17.")

	t.Setenv("SEMEL_PG_VERSION", "18")
	_, err = choosePrograms(t.Context(), []string{usable}, io.Discard)
	require.ErrorContains(t, err, "download version 18.")
}

func TestStart_CancelEndsAHangingProgram(t *testing.T) {
	folder := fakeInstallation(t, "17.5")
	initdb, started := filepath.Join(folder, "initdb"), filepath.Join(folder, "started")
	require.NoError(t, os.WriteFile(initdb, []byte("#!/bin/sh\npwd >"+started+"\nexec sleep 3600"), 0o600))
	require.NoError(t, os.Chmod(initdb, 0o755))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	result := make(chan error, 1)
	go func() {
		_, _, err := start(ctx, folder)
		result <- err
	}()
	var dir []byte
	require.Eventually(t, func() bool {
		dir, _ = os.ReadFile(started)
		return len(dir) > 0
	}, time.Minute, 10*time.Millisecond)

	cancel()

	require.ErrorIs(t, <-result, context.Canceled)
	require.NoDirExists(t, strings.TrimSpace(string(dir)))
}

// fakeInstallation returns a folder with initdb. Unless version is empty, it also has a postgres.
func fakeInstallation(t *testing.T, version string) string {
	t.Helper()
	dir, err := makeServerFolder() // the server's user cannot enter t.TempDir
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(dir)) })
	require.NoError(t, os.WriteFile(filepath.Join(dir, "initdb"), nil, 0o600))
	if version != "" {
		postgres := filepath.Join(dir, "postgres")
		require.NoError(t, os.WriteFile(postgres, []byte("#!/bin/sh\necho 'postgres (PostgreSQL) "+version+"'"), 0o600))
		require.NoError(t, os.Chmod(postgres, 0o755))
	}
	resolved, err := filepath.EvalSymlinks(dir)
	require.NoError(t, err)
	return resolved
}
