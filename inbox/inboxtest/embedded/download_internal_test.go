//go:build unix

package embedded

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// With root's umask of 077, the server's user could not run the download, also in later runs.
func TestInstall(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o077))

	const version = "1.2.3"
	jar, err := os.ReadFile("testdata/fake.jar") // holds the text file bin/postgres and the symlink bin/link
	require.NoError(t, err)
	mux := http.NewServeMux()
	mux.HandleFunc("/io/zonky/test/postgres/embedded-postgres-binaries-fake/"+version+"/embedded-postgres-binaries-fake-"+version+".jar",
		func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(jar) })
	mirror := httptest.NewServer(mux)
	t.Cleanup(mirror.Close)
	home := filepath.Join(t.TempDir(), "cache", "home")
	install := func(platform, sum string) error {
		return build{version, platform, sum}.install(t.Context(), mirror.URL, home, io.Discard)
	}

	require.ErrorContains(t, install("missing", ""), "404")
	require.ErrorContains(t, install("fake", "00"), "checksum")
	require.NoDirExists(t, home)

	errs := make(chan error, 4)
	for range cap(errs) {
		go func() { errs <- install("fake", fmt.Sprintf("%x", sha256.Sum256(jar))) }()
	}
	for range cap(errs) {
		require.NoError(t, <-errs)
	}
	for _, path := range []string{"..", ".", "bin", "bin/link"} {
		info, err := os.Stat(filepath.Join(home, path))
		require.NoError(t, err)
		require.Equal(t, os.FileMode(0o755), info.Mode().Perm(), path)
	}
	require.NoError(t, install("missing", ""), "a cached build needs no download")
}
